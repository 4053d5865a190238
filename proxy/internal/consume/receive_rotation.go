package consume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// watchPause is the time before a topic or broker group that could not be watched is tried again.
const watchPause = 5 * time.Second

// rotation has the topics of a simple consumer. The client asks for them in turn, one long poll each, so a quiet topic
// would hold up the others. A receive therefore ends empty as soon as another topic has a message. It cannot return
// that message, because the client may have unsubscribed without saying so. The zero value is ready.
type rotation struct {
	mu      sync.Mutex
	topics  map[string]*rotatedTopic
	changed signal
}

type rotatedTopic struct {
	filterType, filter string
	isWatched          bool
	hasMessage         bool // since the client last asked for this topic
	// skips is how many more receives may end for that message. One round of them brings the client here, and a client
	// that does not come is not kept spinning.
	skips int
}

// begin notes a receive of a client with the given subscriptions, and reports whether it has other topics.
func (o *rotation) begin(topic string, subscriptions []protocol.SubscriptionData) (hasOthers bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range subscriptions {
		s := &subscriptions[i]
		o.addLocked(s.Topic, s.ExpressionType, s.SubString)
	}
	if len(subscriptions) > 0 && len(o.topics) > len(subscriptions) { // it has unsubscribed from some
		maps.DeleteFunc(o.topics, func(name string, _ *rotatedTopic) bool {
			return !slices.ContainsFunc(subscriptions, func(s protocol.SubscriptionData) bool { return s.Topic == name })
		})
	}
	own := o.topics[topic]
	if own == nil {
		return len(o.topics) > 0
	}
	own.hasMessage, own.skips = false, 0
	return len(o.topics) > 1
}

// end notes that a receive was served, after which its topic is watched again.
func (o *rotation) end(h *protocol.PopMessageHeader) {
	o.mu.Lock()
	defer o.mu.Unlock()
	t := o.addLocked(h.Topic, h.ExpressionType, h.Expression)
	t.hasMessage, t.skips = false, 0
	o.changed.broadcast()
}

func (o *rotation) addLocked(topic, filterType, filter string) *rotatedTopic {
	if o.topics == nil {
		o.topics = map[string]*rotatedTopic{}
	}
	t := o.topics[topic]
	if t == nil {
		t = &rotatedTopic{}
		o.topics[topic] = t
	}
	t.filterType, t.filter = filterType, filter
	return t
}

// awaitOtherTopic reports true once another topic of the client has a message, and false when ctx ends.
func (r *receive) awaitOtherTopic(ctx context.Context) bool {
	for ctx.Err() == nil {
		found, changed := r.lookAtOtherTopics(ctx)
		if found {
			return true
		}
		select {
		case <-changed:
		case <-r.consumer.Left:
			return false
		case <-ctx.Done():
		}
	}
	return false
}

// lookAtOtherTopics reports whether the receive should end for another topic, and has the quiet ones watched.
func (r *receive) lookAtOtherTopics(ctx context.Context) (found bool, changed <-chan struct{}) {
	o := &r.consumer.rotation
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, t := range o.topics {
		switch {
		case name == r.header.Topic:
		case t.skips > 0:
			t.skips--
			found = true
		case !t.hasMessage && !t.isWatched:
			t.isWatched = true
			other := receive{
				consumer: r.consumer,
				header: protocol.PopMessageHeader{
					ConsumerGroup:  r.header.ConsumerGroup,
					Topic:          name,
					ExpressionType: t.filterType,
					Expression:     t.filter,
				},
			}
			r.consumer.Cluster.Serving.Go(func() { o.watched(t, other.watch(context.WithoutCancel(ctx))) })
		}
	}
	return found, o.changed.next()
}

func (o *rotation) watched(t *rotatedTopic, hasMessage bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	t.isWatched, t.hasMessage = false, hasMessage
	if hasMessage {
		t.skips = len(o.topics)
	}
	o.changed.broadcast()
}

// watch waits for the first notification from a broker group of the topic, and reports whether it tells of a message.
// It gives up after watchPause; the notifications go on, and the next call joins them.
func (r *receive) watch(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, watchPause)
	defer cancel()
	brokers, _ := r.consumer.Cluster.Routes.Readable(ctx, r.header.Topic) // the topic's own receives report errors
	answers := make(chan bool, len(brokers))
	for _, broker := range brokers {
		one := *r
		one.broker = broker
		r.consumer.Cluster.Serving.Go(func() {
			select {
			case news := <-one.notification(ctx):
				if news.Err == nil {
					answers <- news.Val.(bool)
				}
			case <-ctx.Done():
			}
		})
	}
	select {
	case hasMessage := <-answers:
		return hasMessage
	case <-r.consumer.Left:
	case <-ctx.Done():
	}
	return false
}
