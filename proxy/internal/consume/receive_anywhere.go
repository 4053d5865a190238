package consume

import (
	"context"
	"strings"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/sync/singleflight"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A simple consumer asks for the queues of its route in turn, one long poll each, so a message in another broker group
// would wait for several polls. Its receive therefore looks at every broker group, the named one first, and then waits
// for a notification from any of them. Notifications lease nothing, so those that lose the race need no cleanup. Push
// consumers have a receive for each broker group already.

// TurnMax is how long a broker group that does not answer keeps the others from being asked. If two then return
// messages, those of the later are given back.
const TurnMax = 500 * time.Millisecond

// taken is the result of a search in one broker group.
type taken struct {
	broker   string
	messages []received
	err      error
}

// takeAnywhere returns the messages of the first broker group that has some. Only the named group's error is reported:
// the client names each in turn.
func (r *receive) takeAnywhere(ctx context.Context) ([]received, error) {
	if len(r.others) == 0 && !r.rotates {
		return r.take(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	until := time.Now().Add(time.Duration(r.header.PollTime) * time.Millisecond)
	if messages := r.takeMostUrgent(ctx); len(messages) > 0 {
		return messages, nil
	}

	elsewhere := make(chan struct{}) // closed when another topic has a message
	watchOtherTopics := sync.OnceValue(func() <-chan struct{} {
		if r.rotates {
			r.consumer.Cluster.Serving.Go(func() {
				if r.awaitOtherTopic(ctx) {
					close(elsewhere)
				}
			})
		}
		return elsewhere
	})

	results, turn := make(chan taken), make(chan struct{}, 1)
	turn <- struct{}{} // for the named group
	for i, broker := range append([]string{r.broker}, r.others...) {
		one := *r
		one.broker, one.header.PollTime = broker, 0
		r.consumer.Cluster.Serving.Go(func() {
			messages, err := one.search(ctx, until, turn, i == 0, watchOtherTopics)
			select {
			case results <- taken{broker, messages, err}:
			case <-ctx.Done():
				r.consumer.leases.giveBack(leasesOf(messages))
			}
		})
	}

	var failure error
	var overdue <-chan time.Time // once the named group is done, the others get no more than their turn
	var skipped <-chan struct{}  // nil until then, or a slow broker group would never deliver beside a busy topic
	for searching := 1 + len(r.others); searching > 0; {
		select {
		case <-skipped:
			skipped, overdue = nil, time.After(TurnMax)
		case result := <-results:
			searching--
			if len(result.messages) > 0 {
				return result.messages, nil
			}
			if result.broker != r.broker {
				continue
			}
			if failure = result.err; failure != nil && brokers.EffectOf(failure) == brokers.Refused {
				return nil, failure
			}
			skipped, overdue = elsewhere, time.After(max(time.Until(until), 0)+2*TurnMax)
		case <-overdue:
			return nil, failure
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, failure
}

// search takes messages from one broker group whenever it has some, up to until. It holds turn while it takes, and
// keeps it if it finds messages. If the named group refuses notifications, as those of the previous release do for
// authenticated clients, it gets a plain long poll. The channel from skipped ends the wait, but never a take.
func (r *receive) search(ctx context.Context, until time.Time, turn chan struct{}, named bool, skipped func() <-chan struct{}) ([]received, error) {
	for hasTurn := named; ; {
		if !hasTurn {
			select {
			case turn <- struct{}{}:
				hasTurn = true
			case <-time.After(TurnMax):
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}

		messages, err := r.take(ctx)
		if len(messages) > 0 {
			return messages, nil
		}
		if hasTurn {
			<-turn
			hasTurn = false
		}
		if err != nil || !time.Now().Before(until) {
			return nil, err
		}

		select {
		case <-skipped():
			return nil, nil
		case news := <-r.notification(ctx):
			if news.Err != nil && named {
				r.header.PollTime = time.Until(until).Milliseconds()
				return r.take(ctx)
			}
			if news.Err != nil {
				return nil, news.Err
			}
		case <-time.After(time.Until(until)):
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// notification delivers the result of awaitMessage. A broker cannot be told that nobody waits any more, so the receives
// of a session share one such request, which outlives the receive that started it, but not the session.
func (r *receive) notification(ctx context.Context) <-chan singleflight.Result {
	key := strings.Join([]string{r.broker, r.header.ConsumerGroup, r.header.Topic, r.header.Expression}, " ")
	return r.consumer.notifications.DoChan(key, func() (any, error) { return r.awaitMessage(ctx) })
}

// awaitMessage reports true when the broker group has a message for the consumer group, or false after PollMax.
func (r *receive) awaitMessage(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), PollMax+brokers.RequestTimeout)
	defer cancel()
	h := protocol.NotificationHeader{
		ConsumerGroup: r.header.ConsumerGroup,
		Topic:         r.header.Topic,
		QueueID:       protocol.AnyQueue,
		PollTime:      PollMax.Milliseconds(),
	}
	if r.lite {
		h.LiteConsumer, h.ClientID = true, r.consumer.ID
	} else { // messages that wait for other filters must not end the wait
		h.ExpressionType, h.Expression = r.header.ExpressionType, r.header.Expression
	}
	request := func() *remoting.Command {
		req := brokers.Command(protocol.CodeNotification, &h, nil)
		req.Ext = append(req.Ext, floorField(topicattr.NoPriorityOrder)...) // with it, a new consumer group starts where a receive would
		return req
	}
	resp, err := r.consumer.Brokers.Retry(ctx, r.consumer.Left, r.broker, brokers.DoubtsMax, request, nil)
	if err != nil {
		return false, err
	}
	var news protocol.NotificationResponseHeader
	if err := news.Decode(resp.Ext); err != nil || !news.PollingFull {
		return news.HasMessage, err
	}
	return false, convert.Refuse(pb.Code_TOO_MANY_REQUESTS, "too many requests wait for messages at broker %s", r.broker)
}
