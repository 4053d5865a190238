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

// journal has the progress of one intent. It is not replicated: a new leader reports the present phase again.
type journal struct {
	id string // the id of the operation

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
	if j.reports = withoutWait(j.reports); len(j.reports) == reportsMax {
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
	reports := slices.Clone(j.reports)
	if !op.InProgress() { // the last step ends the streams over which it was sent, and so may seem to have failed
		reports = withoutWait(reports)
	}
	return placement.Progress{Operation: op, Reports: reports, Overdue: j.overdue}
}

// withoutWait drops the last report if that is of a wait, which is over.
func withoutWait(reports []placement.Report) []placement.Report {
	if last := len(reports) - 1; last >= 0 && strings.HasPrefix(reports[last].Text, placement.WaitingPrefix) {
		return reports[:last]
	}
	return reports
}
