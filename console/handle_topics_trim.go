package console

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/offset"
)

// trimRequest is the body of POST /v1/groups/{group}/topics/{topic}/trim.
type trimRequest struct {
	To     string `json:"to"`                // as in Reset
	DryRun bool   `json:"dry_run,omitempty"` // only say what would happen
	// Previewed is the field queues of a dry run's answer. With it, nothing is deleted that the dry run did not show.
	Previewed []trimmedQueue `json:"previewed,omitempty"`
}

// trimmed is the response to a trimRequest.
type trimmed struct {
	Queues   []trimmedQueue `json:"queues"`
	Messages int64          `json:"messages"`         // that were deleted, or would be
	Unread   *int64         `json:"unread,omitempty"` // those of them that are not consumed yet; absent if the user may not know
	Kept     int64          `json:"kept"`             // messages that stay, because a pop consumer has not acknowledged the first of them
}

// trimmedQueue has the first offset of a queue before and after.
type trimmedQueue struct {
	Queue  int32 `json:"queue"`
	Before int64 `json:"before"`
	After  int64 `json:"after"`
}

func trimTopic(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, asked trimRequest) (*trimmed, error) {
	topic := r.PathValue("topic")
	target, err := (&Reset{Topic: topic, To: asked.To}).target(time.Now())
	if err != nil {
		return nil, badParameter{"to", err}
	}
	if i.Topic(topic) == nil {
		return nil, badParameter{"topic", errNoTopic}
	}

	answer := &trimmed{Queues: []trimmedQueue{}}
	var plan admin.Trim
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	err = admin.Retry(ctx, o.client, func() (err error) {
		if plan, err = admin.PlanTrim(ctx, o.client, admin.Scope{Topic: topic, QueueID: admin.AllQueues}, target); err != nil {
			return err
		}
		asked.limit(plan)
		report, err := admin.CheckLoss(ctx, o.leader(), loss.Query{
			Scope: loss.Below,
			Topic: topic,
			Ends:  plan.Ends()[o.broker],
		})
		if err == nil {
			answer.Unread = &report.Unread
		} else if !client.IsUnauthorized(err) { // the report needs another permission than the change
			return err
		}
		return nil
	})
	switch {
	case errors.Is(err, admin.ErrNoOffset): // the queues of another broker group may have it
		return answer, nil
	case errors.Is(err, admin.ErrCompacted):
		return nil, badParameter{"topic", say("trim_compacted", "a compacted topic cannot be trimmed")}
	case err != nil:
		return nil, err
	}

	planned := plan.Messages()
	if !asked.DryRun && planned > 0 {
		result := admin.Leaders{
			All:    []admin.Leader{o.leader()},
			Policy: changePolicy,
		}.Each(serverContext(r), plan.Apply(topic))[0]
		o.changed = result.Status != admin.Failed
		if result.Err != nil {
			return nil, result.Err
		}
	}

	answer.Messages, answer.Kept = plan.Messages(), planned-plan.Messages()
	for _, m := range plan {
		answer.Queues = append(answer.Queues, trimmedQueue{m.Queue.ID, int64(m.Before), int64(m.Before) + m.Skipped()})
	}
	return answer, nil
}

// limit shortens a plan to what was previewed.
func (t *trimRequest) limit(plan admin.Trim) {
	if t.Previewed == nil {
		return
	}
	ends := map[int32]offset.Queue{}
	for _, q := range t.Previewed {
		ends[q.Queue] = offset.Queue(q.After)
	}
	for i, m := range plan {
		plan[i].After = max(m.Before, min(m.After, ends[m.Queue.ID]))
	}
}
