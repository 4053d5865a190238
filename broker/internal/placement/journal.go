package placement

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/internal/admin/placement"
)

// reportsMax is how many reports of an operation are kept for the commands that watch it.
const reportsMax = 1000

// journal has the progress of one wish. It is not replicated: a new leader reports the present phase again.
type journal struct {
	id string // of the operation

	mu      sync.Mutex
	reports []placement.Report
	overdue string
}

// journalOf returns the journal of an operation, or an empty one.
func (c *coordinator) journalOf(op *placement.Operation) *journal {
	c.mu.Lock()
	defer c.mu.Unlock()
	if j := c.journals[op.Subject]; j != nil && j.id == op.ID {
		return j
	}
	return &journal{id: op.ID}
}

func (j *journal) add(text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if last := len(j.reports) - 1; last >= 0 && strings.HasPrefix(j.reports[last].Text, placement.WaitingPrefix) {
		j.reports = j.reports[:last] // that wait is over
	} else if len(j.reports) == reportsMax {
		j.reports = j.reports[1:]
	}
	j.reports = append(j.reports, placement.Report{ID: rand.Uint64(), Text: text})
}

func (j *journal) setOverdue(why string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.overdue = why
}

func (j *journal) progress(op *placement.Operation) placement.Progress {
	j.mu.Lock()
	defer j.mu.Unlock()
	return placement.Progress{Operation: op, Reports: slices.Clone(j.reports), Overdue: j.overdue}
}
