package process

import "testing"

func TestInheritedListeners(t *testing.T) {
	tests := []struct {
		name    string
		environ []string
		ok      bool
	}{
		{"nothing", nil, true},
		{"for another process", []string{"LISTEN_FDS=1", "LISTEN_PID=1", "LISTEN_FDNAMES=admin"}, true},
		{"names that do not fit", []string{"LISTEN_FDS=2", "LISTEN_FDNAMES=admin"}, false},
		{"no number", []string{"LISTEN_FDS=x", "LISTEN_FDNAMES=admin"}, false},
	}
	for _, tt := range tests {
		l, err := inheritedListeners(tt.environ)
		if (err == nil) != tt.ok || (err == nil && len(l.unused()) != 0) {
			t.Errorf("%s: %v, %v", tt.name, l, err)
		}
	}
}
