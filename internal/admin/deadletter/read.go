package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Filter says which dead letters are meant. Empty fields mean all.
type Filter struct {
	Key   string // one of KEYS, or the unique id
	Topic string // the topic of origin
	Since time.Time
	// Offsets selects dead letters by their offsets in queue 0, the only queue that brokers write them to.
	Offsets []int64
	// In limits a Reader to some broker groups, and has the Offsets for each.
	In map[string][]int64
}

// Matches reports whether a dead letter passes the filter.
func (f *Filter) Matches(l *Letter) bool {
	if len(f.Offsets) > 0 && (l.Queue != 0 || !slices.Contains(f.Offsets, l.Offset)) {
		return false
	}
	matchesKey := f.Key == "" || l.ID == f.Key || slices.Contains(strings.Fields(l.Keys), f.Key)
	matchesTopic := f.Topic == "" || l.Topic == f.Topic
	return matchesKey && matchesTopic && !l.Died.Before(f.Since)
}

// Found is a dead letter with the message that it is.
type Found struct {
	Letter
	Message *message.Message
}

// Reader reads the dead letters of a group. It holds one answer of a broker at a time.
type Reader struct {
	Client  *client.Client
	Group   string
	Filter  Filter
	Timeout time.Duration // the time limit of each question
}

// errBehind is the answer of a member that has not caught up with what its leader had.
var errBehind = errors.New("a member of the broker group lacks messages that were there before")

// ErrEnough ends the reading without an error.
var ErrEnough = errors.New("enough")

// LimitTo makes r read only the dead letters of one broker group, unless the name is "".
func (r *Reader) LimitTo(ctx context.Context, broker string) error {
	if broker == "" {
		return nil
	}
	r.Filter.In = map[string][]int64{broker: nil}
	all, err := r.Client.Admin().Cluster(ctx, "")
	if err == nil && !slices.ContainsFunc(all, func(b client.ClusterBroker) bool { return b.Name == broker }) {
		return fmt.Errorf("%w: no broker group %s is registered", client.ErrNoRoute, broker)
	}
	return err
}

// Read hands over the dead letters that are there when it begins, as they come from each queue.
func (r *Reader) Read(ctx context.Context, take func([]Found) error) error {
	queues, err := r.queues(ctx)
	if err != nil {
		return err
	}
	consumer := r.Client.NewPullConsumer(message.ToolsConsumerGroup)
	for _, q := range queues {
		one, selected := *r, true
		if r.Filter.In != nil {
			one.Filter.Offsets, selected = r.Filter.In[q.Broker]
		}
		if !selected {
			continue
		}
		if err := one.readQueue(ctx, consumer, q, take); err != nil {
			if errors.Is(err, ErrEnough) {
				return nil
			}
			return err
		}
	}
	return nil
}

// queues are those of the group's dead letters; none if nothing has died yet.
func (r *Reader) queues(ctx context.Context) (queues []client.Queue, err error) {
	var unreadable error
	err = r.ask(ctx, func(ctx context.Context) error {
		route, err := r.Client.Route(ctx, message.DLQTopic(r.Group))
		if client.IsCode(err, protocol.TopicNotExist) {
			_, err = r.Client.Admin().Group(ctx, r.Group) // a name that is misspelt has no dead letters either
			return err
		}
		if err == nil {
			queues = slices.SortedFunc(slices.Values(route.ReadQueues()), func(a, b client.Queue) int { return strings.Compare(a.Broker, b.Broker) })
			unreadable = readable(route, message.DLQTopic(r.Group))
		}
		return err
	})
	return queues, cmp.Or(err, unreadable)
}

// readable refuses a topic that a broker lets nobody read, as those up to 4.9.0 make it: its dead letters would seem
// not to be there.
func readable(route *client.Route, topic string) error {
	for i := range route.Brokers {
		if b := &route.Brokers[i]; b.Perm&protocol.PermRead == 0 {
			return fmt.Errorf("broker %s has no read permission on topic %s; to grant it: raftmq mqadmin updateTopic -c %s -t %s -p 6",
				b.Name, topic, b.Cluster, shell.Quote(topic))
		}
	}
	return nil
}

func (r *Reader) readQueue(ctx context.Context, consumer *client.PullConsumer, q client.Queue, take func([]Found) error) error {
	var at, end offset.Queue
	err := r.ask(ctx, func(ctx context.Context) (err error) {
		if end, err = r.Client.MaxOffset(ctx, q); err != nil {
			return err
		}
		if r.Filter.Since.IsZero() {
			at, err = r.Client.MinOffset(ctx, q)
		} else {
			at, err = r.Client.OffsetAt(ctx, q, r.Filter.Since)
		}
		return err
	})

	if selected := r.Filter.Offsets; len(selected) > 0 {
		at, end = max(at, offset.Queue(slices.Min(selected))), min(end-1, offset.Queue(slices.Max(selected)))+1
	}
	for err == nil && at < end {
		var got client.PullResult
		err = r.ask(ctx, func(ctx context.Context) (err error) {
			if got, err = consumer.Pull(ctx, client.NewPullRequest(q, at)); err == nil && got.Next <= at {
				err = errBehind
			}
			return err
		})
		if err == nil {
			err = take(r.meant(q, got.Messages, end))
		}
		at = got.Next
	}
	return err
}

// ask repeats a question while a leader is replaced.
func (r *Reader) ask(ctx context.Context, question func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	return admin.Retry(ctx, r.Client, func() error { return question(ctx) })
}

// meant are the messages before end that pass the filter.
func (r *Reader) meant(q client.Queue, messages []*message.Message, end offset.Queue) []Found {
	var all []Found
	for _, m := range messages {
		if f := (Found{View(q, m), m}); m.QueueOffset < end && r.Filter.Matches(&f.Letter) {
			all = append(all, f)
		}
	}
	return all
}
