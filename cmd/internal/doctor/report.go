package doctor

import (
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// Levels of a finding.
const (
	levelOK      = "ok"
	levelWarning = "warning" // it works, and may not be meant so or not last
	levelWrong   = "wrong"   // clients will notice, or a start fails
)

// finding is the result of one check.
type finding struct {
	Level  string `json:"level"`
	Check  string `json:"check"`
	Of     string `json:"of"` // address, file or node that was looked at
	Found  string `json:"found"`
	Advice string `json:"advice,omitempty"`

	causeAdvice string // that of the cause from which it follows; the table has it once, instead of Advice
}

// report gathers findings in the order in which they are shown.
type report []finding

func (r *report) ok(check, of, format string, args ...any) {
	*r = append(*r, finding{Level: levelOK, Check: check, Of: of, Found: fmt.Sprintf(format, args...)})
}

func (r *report) warn(check, of, found, advice string) {
	*r = append(*r, finding{Level: levelWarning, Check: check, Of: of, Found: command.Readable(found), Advice: advice})
}

func (r *report) wrong(check, of, found, advice string) {
	*r = append(*r, finding{Level: levelWrong, Check: check, Of: of, Found: command.Readable(found), Advice: advice})
}

// count returns the number of findings at a level.
func (r report) count(level string) int {
	n := 0
	for _, f := range r {
		if f.Level == level {
			n++
		}
	}
	return n
}

// worstFirst orders by level, and keeps the order of the checks.
func (r report) worstFirst() report {
	rank := map[string]int{levelWrong: 0, levelWarning: 1, levelOK: 2}
	out := slices.Clone(r)
	slices.SortStableFunc(out, func(a, b finding) int { return rank[a.Level] - rank[b.Level] })
	return out
}
