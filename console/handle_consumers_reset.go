package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
)

// Reset is the body of POST /v1/groups/{group}/consumers/{consumer}/reset.
type Reset struct {
	Topic  string `json:"topic,omitempty"`   // "": all that the group reads
	To     string `json:"to"`                // first, last, a time with a zone, a duration ago, or an offset in the topic
	DryRun bool   `json:"dry_run,omitempty"` // only say what would happen
}

// Moved is the response to a Reset.
type Moved struct {
	Moves   []broker.Move `json:"moves"`
	Again   int64         `json:"again"`    // messages that are delivered again
	LeftOut int64         `json:"left_out"` // messages that are not delivered
}

func (h *consumerHandler) resetConsumer() http.HandlerFunc {
	return serveChange(h.router, func(_ context.Context, o *operator, i *broker.Inspector, r *http.Request, to Reset) (*Moved, error) {
		group := r.PathValue("consumer")
		target, err := to.target(time.Now())
		if err != nil {
			return nil, badParameter{"to", err}
		}
		if to.Topic != "" { // before the answer says whether the topic exists
			if err := callerOf(r).may(topicResource(to.Topic), access.Update); err != nil {
				return nil, err
			}
		}

		consumer := i.Consumer(group)
		switch {
		case consumer == nil:
			return nil, badParameter{"consumer", errNoConsumer}
		case to.Topic != "" && i.Topic(to.Topic) == nil:
			return nil, badParameter{"topic", errNoTopic}
		}

		moved, err := planReset(i, group, to.Topic, target)
		if err != nil {
			return nil, err
		}
		for _, m := range moved.Moves { // a dry run sends no request that the broker would check
			if err := callerOf(r).may(topicResource(m.Topic), access.Update); err != nil {
				return nil, err
			}
		}

		if parent := consumer.LiteParent; parent != "" && cmp.Or(to.Topic, parent) == parent {
			return o.resetLiteGroup(r, consumer, target, to.DryRun)
		}
		for n, m := range moved.Moves {
			if !to.DryRun {
				if err := o.resetQueue(serverContext(r), group, m, target); err != nil {
					return nil, o.partialReset(moved.Moves, n, err)
				}
			}
		}
		return moved, nil
	})
}

// resetLiteGroup resets a lite group in all its lite topics. The response has no moves, because the group has no
// offsets in the queues of its parent topic.
func (o *operator) resetLiteGroup(r *http.Request, c *broker.Consumer, to admin.Target, dryRun bool) (*Moved, error) {
	if to.ByOffset {
		return nil, badParameter{"to", say("lite_offset", "each lite topic has offsets of its own; reset a lite group to first, last or a time")}
	}
	if !dryRun {
		if _, err := client.SendReset(serverContext(r), admin.ResetHeader(c.Name, c.LiteParent, admin.AllQueues, to), o.invoke); o.track(err) != nil {
			return nil, err
		}
	}
	return &Moved{Moves: []broker.Move{}}, nil
}

// resetQueue sets a consumer group's offset in one queue, and retries across a fail-over.
func (o *operator) resetQueue(ctx context.Context, group string, m broker.Move, to admin.Target) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	switch {
	case !m.Light || to.ByOffset:
		to = admin.Target{ByOffset: true, Offset: offset.Queue(m.After)}
	case m.Queue == 0:
		m.Queue = admin.AllQueues
	default:
		return nil
	}
	h := admin.ResetHeader(group, m.Topic, m.Queue, to)
	return client.Insist(ctx, func() error {
		_, err := client.SendReset(ctx, h, o.invoke)
		return o.track(err)
	})
}

// partialReset describes a reset that failed at queue n: the queues that were reset, the one in doubt, and the rest.
func (o *operator) partialReset(all []broker.Move, n int, err error) error {
	if !o.changed {
		return err
	}
	unsure := ""
	if client.OutcomeOf(err) == client.Unknown {
		unsure = queuesOf(all[n : n+1])
	}
	return &causedSentence{say("partly_moved", "moved: {done}; perhaps: {unsure}; not moved: {left}. Do it again, which moves all of them to the same place. {why}",
		"done", queuesOf(all[:n]), "unsure", cmp.Or(unsure, "–"), "left", queuesOf(all[n+min(1, len(unsure)):]), "why", remarkOf(err)), err}
}

// queuesNamed is how many queues a sentence names.
const queuesNamed = 20

func queuesOf(moves []broker.Move) string {
	names := []string{}
	for _, m := range moves[:min(len(moves), queuesNamed)] {
		names = append(names, fmt.Sprintf("%s/%d", m.Topic, m.Queue))
	}
	if more := len(moves) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("+%d", more))
	}
	return cmp.Or(strings.Join(names, ", "), "–")
}

// target parses the field To.
func (to *Reset) target(now time.Time) (admin.Target, error) {
	target, err := admin.ParseRemoteTarget(to.To, now)
	switch {
	case errors.Is(err, admin.ErrFuture):
		return target, say("in_future", "this time is in the future; use last for the end of the queue")
	case err != nil:
		return target, say("bad_place", "write first, last, an offset, or a time as 2026-01-31T14:00:00Z")
	case target.ByOffset && to.Topic == "":
		return target, say("offset_alone", "an offset applies to one topic; specify the topic")
	}
	return target, nil
}

// planReset plans a reset from the state of a local member, so that a dry run needs no leader. An offset that no queue
// contains gives an empty plan.
func planReset(i *broker.Inspector, group, topic string, to admin.Target) (*Moved, error) {
	place := broker.Place{Offset: -1, Time: to.Time}
	if to.ByOffset {
		place.Offset = int64(to.Offset)
	}
	moves, err := i.Moves(group, topic, place)
	if err != nil {
		return nil, err
	}
	moved := &Moved{Moves: moves}
	for _, m := range moves {
		moved.Again += max(0, m.Before-m.After)
		moved.LeftOut += max(0, m.After-m.Before)
	}
	return moved, nil
}
