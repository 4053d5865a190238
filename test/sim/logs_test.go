package sim

import "testing"

func TestLogsTellBugsFromTheirLevel(t *testing.T) {
	l := newLogs()
	for _, line := range []string{"[DEBUG] n0: voting for self", "[INFO] n0: epoch=VZ32BUGVNJ", "[WARN] n0: state.db damaged: panic: page 3",
		"[ERROR] n0: BUG: two leaders", "panic: index out of range"} {
		l.add(line)
	}
	if _, bugs := l.all(); len(bugs) != 2 {
		t.Errorf("found %q", bugs)
	}
}
