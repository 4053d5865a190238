package migrate

import (
	"context"
	"fmt"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// scan calls visit for the messages of a queue in [from, end), until visit returns false. It passes over what retention
// has removed. It fails if the broker does not deliver the rest, as a follower may that stands in for its leader.
func scan(ctx context.Context, c *reader, q client.Queue, from, end offset.Queue, visit func(*message.Message) bool) error {
	r := client.NewPullRequest(q, from)
	r.LeaderOnly, r.AsStored = true, true
	for r.Offset < end {
		r.Max = int32(min(scanPage, end-r.Offset))
		got, err := c.Pull(ctx, r)
		if err != nil {
			return err
		}
		for _, m := range got.Messages {
			if m.QueueOffset >= end || !visit(m) {
				return nil
			}
		}
		if got.Next <= r.Offset {
			return fmt.Errorf("queue %d of topic %s on %s ends at %d, before %d", q.ID, q.Topic, got.Addr, r.Offset, end)
		}
		r.Offset = got.Next
	}
	return nil
}

// scanPage is how many messages one pull asks for.
const scanPage = 32

// scanBack calls visit for the messages of a queue in [first, end), the newest first, until visit returns false.
func scanBack(ctx context.Context, c *reader, q client.Queue, first, end offset.Queue, visit func(*message.Message) bool) error {
	for size := offset.Queue(1); end > first; size = scanPage { // as a rule, the newest message is all that the caller needs
		from := max(first, end-size)
		var page []*message.Message
		err := scan(ctx, c, q, from, end, func(m *message.Message) bool {
			page = append(page, m)
			return true
		})
		if err != nil {
			return err
		}
		for i := len(page) - 1; i >= 0; i-- {
			if !visit(page[i]) {
				return nil
			}
		}
		end = from
	}
	return nil
}
