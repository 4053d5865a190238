package bench

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has what is special about messages that wait: timed ones, and those of transactions.

// The values of Settings.Transaction.
const (
	TransactionCommit   = "commit"
	TransactionRollback = "rollback"
	TransactionOpen     = "open" // nobody ends it
)

// due is when a message is to reach consumers, on the clock of the run.
func (s *Settings) due(intended time.Duration) time.Duration {
	if s.Together {
		return max(intended, s.Delay.Duration)
	}
	return intended + s.Delay.Duration
}

// timer is the value of the property that says when a message is due.
func (r *running) timer() int64 {
	if r.settings.Together {
		return r.start.Add(r.settings.Delay.Duration).UnixMilli()
	}
	return r.settings.Delay.Milliseconds()
}

// waits reports whether messages do not get into their topic at once, so that their acknowledgements do not tell where
// they are.
func (s *Settings) waits() bool { return s.Delay.Duration > 0 || s.Transaction != "" }

// earlyMax is how much too early a timed message may seem: its time is given in whole milliseconds.
const earlyMax = time.Millisecond

func (s *Settings) validateWaiting() (problems []error) {
	transactions := []string{"", TransactionCommit, TransactionRollback, TransactionOpen}
	switch {
	case !slices.Contains(transactions, s.Transaction):
		problems = append(problems, fmt.Errorf("transaction %q: use %s", s.Transaction, strings.Join(transactions[1:], ", ")))
	case s.Kind == EndToEnd && s.Transaction != "" && s.Transaction != TransactionCommit:
		problems = append(problems, fmt.Errorf("transaction %s: e2e looks for every message, use commit", s.Transaction))
	case s.Kind == Failover && s.waits():
		problems = append(problems, errors.New("failover sends no transactions and no scheduled messages"))
	}
	if s.Together && s.Delay.Duration <= 0 {
		problems = append(problems, errors.New("together: use a delay to set when the messages are due"))
	}
	if s.FilterType != "" && s.FilterType != "sql92" && s.FilterType != "tag" {
		problems = append(problems, fmt.Errorf("filter type %q: use sql92 or tag", s.FilterType))
	}
	return problems
}

// waitingName is the end of the name of a run whose messages wait, or whose reader asks for more.
func (s *Settings) waitingName() (name string) {
	if s.Delay.Duration > 0 {
		name += " delay" + s.Delay.String()
	}
	if s.Transaction != "" {
		name += " transaction-" + s.Transaction
	}
	if s.Filter != "" {
		name += " filter"
	}
	if s.Ordered {
		name += " ordered"
	}
	return name
}
