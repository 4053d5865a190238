package admin

import (
	"context"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// CodeGroupSummaries has a JSON list of at most SummariesMax consumer groups as its body, and returns a JSON object
	// with a GroupSummary for each. It leaves out those of which the user may not see everything.
	CodeGroupSummaries int32 = reqcode.GroupSummaries
	// SummariesMax bounds the work for one such request.
	SummariesMax = 500
)

// GroupSummary counts what a consumer group has and has not consumed.
type GroupSummary struct {
	Clients     []string       `json:"clients,omitempty"` // their ids
	Topics      []string       `json:"topics,omitempty"`  // that it consumes, without retry topics
	Lag         int64          `json:"lag,omitempty"`
	Retries     int64          `json:"retries,omitempty"` // the lag in its retry topics
	DeadLetters int64          `json:"dead_letters,omitempty"`
	Backlog     offset.Backlog `json:"backlog,omitzero"`
	Abandoned   int64          `json:"abandoned,omitempty"`
	Paused      bool           `json:"paused,omitempty"` // in any broker group
	// LastUsed is the latest use of any of its subscriptions. It is zero if none has recorded one.
	LastUsed time.Time `json:"last_used,omitzero"`
	// LastNeeded also covers the uses that are not replicated yet, and the readers of its retries and dead letters.
	// Release 0.11 does not report it.
	LastNeeded time.Time `json:"last_needed,omitzero"`
}

func (s GroupSummary) plus(o GroupSummary) GroupSummary {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	s.Clients = union(s.Clients, o.Clients)
	s.Topics = union(s.Topics, o.Topics)
	s.Backlog = s.Backlog.Plus(o.Backlog)
	s.Lag += o.Lag
	s.Retries += o.Retries
	s.DeadLetters += o.DeadLetters
	s.Abandoned += o.Abandoned
	s.Paused = s.Paused || o.Paused
	if o.LastNeeded.After(s.LastNeeded) {
		s.LastNeeded = o.LastNeeded
	}
	if o.LastUsed.After(s.LastUsed) {
		s.LastUsed = o.LastUsed
	}
	return s
}

// Summaries returns the sums over all of l for those of the consumer groups that every leader reports. Leaders before
// release 0.11 report none.
func (l Leaders) Summaries(ctx context.Context, groups []string) (map[string]GroupSummary, error) {
	sums := map[string]GroupSummary{}
	for some := range slices.Chunk(groups, SummariesMax) {
		parts := map[string]map[string]GroupSummary{}
		err := l.Each(ctx, func(ctx context.Context, leader Leader) error {
			var part map[string]GroupSummary
			err := leader.InvokeJSON(ctx, CodeGroupSummaries, nil, some, &part)
			parts[leader.Name] = part
			if client.IsCode(err, protocol.RequestCodeNotSupported) {
				return nil
			}
			return err
		}).Err()
		if err != nil {
			return nil, err
		}
		for _, group := range some {
			sum, isComplete := GroupSummary{}, true
			for _, part := range parts {
				one, ok := part[group]
				sum, isComplete = sum.plus(one), isComplete && ok
			}
			if isComplete {
				sums[group] = sum
			}
		}
	}
	return sums, nil
}
