package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// choiceAge is how long chosen queues are used without a look at the route. A resize pauses its topic for much longer.
	choiceAge = 10 * time.Second
	// choicesMax bounds the keys whose queues are remembered.
	choicesMax = 100_000
	// createdQueues is the most queues that a topic gets in each broker group when its first message creates it.
	createdQueues = 4
)

// chooser chooses the queues of the messages that topic produce sends.
type chooser struct {
	client  *client.Client
	topic   string
	broker  string // the value of --broker
	timeout time.Duration

	route   *client.Route // by which the choices were made; nil if the topic had none
	asked   time.Time     // when the route was last asked for
	router  *admin.KeyRouter
	choices map[wish]choice

	isFresh bool           // the route was looked at in this round; a key must not move within one
	queues  []client.Queue // that may be written in this round
	next    int            // index in queues for the next message without a key
	homes   []client.Queue // by the hash of a key, where the topic does not bind keys to queues
}

// binding says how firmly a message is bound to its queue.
type binding int

const (
	free     binding = iota // any other queue will do
	keyed                   // another will do if the broker group is down
	required                // no other will do
)

// place is where a message goes.
type place struct {
	queue   client.Queue // the zero value if no queue is known; the id is -1 if the broker derives it from the key
	lane    client.Queue // like queue, with the id that the broker will derive
	binding binding
}

// beginRound looks up the queues that may be written. A key whose home is not among them gets another.
func (ch *chooser) beginRound(ctx context.Context) {
	ctx, cancel := command.WithTimeout(ctx, min(time.Second, ch.timeout))
	defer cancel()
	ch.isFresh, ch.queues = false, nil
	if route, err := ch.client.SendRoute(ctx, ch.topic, createdQueues); err == nil { // else the send fails too
		ch.queues = route.WriteQueues()
	}
	if len(ch.homes) == 0 {
		ch.homes = slices.Clone(ch.queues)
	}
	if len(ch.queues) > 0 && !slices.Equal(ch.homes, ch.queues) {
		for i, home := range ch.homes {
			if !slices.Contains(ch.queues, home) {
				ch.homes[i] = ch.queues[i%len(ch.queues)]
			}
		}
	}
}

// endRound lets the keys that had to leave their broker group stay where they went.
func (ch *chooser) endRound(round []*outgoing) {
	for _, m := range round {
		if m.binding == keyed && m.stored && m.result.Queue.Broker != m.queue.Broker {
			*ch.home(m.Message) = m.result.Queue
		}
	}
}

func (ch *chooser) home(m *client.Message) *client.Queue {
	return &ch.homes[xxhash.Sum64String(m.Properties[message.PropertyKeys])%uint64(len(ch.homes))]
}

// place chooses the queue of m. Messages without a key take turns.
func (ch *chooser) place(ctx context.Context, m *client.Message, w wish) (place, error) {
	q, err := ch.choose(ctx, m, w)
	switch {
	case err != nil:
		return place{}, err
	case q != nil:
		return place{*q, ch.laneOf(*q, m), required}, nil
	case m.Properties[message.PropertyKeys] != "" && len(ch.homes) > 0: // also while no broker group has a leader
		return place{*ch.home(m), *ch.home(m), keyed}, nil
	case len(ch.queues) == 0:
		return place{}, nil
	}
	ch.next = (ch.next + 1) % len(ch.queues)
	return place{ch.queues[ch.next], ch.queues[ch.next], free}, nil
}

// laneOf completes a queue whose id the broker derives from the key of m.
func (ch *chooser) laneOf(q client.Queue, m *client.Message) client.Queue {
	if q.ID < 0 && ch.route != nil {
		derived, _ := ch.route.QueueOf(client.Key{MessageGroup: m.Properties[message.PropertyKeys]})
		q.ID = derived.ID
	}
	return q
}

// wish holds the inputs that choose the queue of a message.
type wish struct {
	key    client.Key
	queue  int32  // -1 unless the user names one
	broker string // where the original of a copy is
}

type choice struct {
	queue        *client.Queue // nil if any will do
	messageGroup string        // which a FIFO topic derives from the keys
}

// checkTopic fails at once for a topic that does not exist and that no send would create. Other errors are left to the
// sends, which retry.
func (ch *chooser) checkTopic(ctx context.Context, cmd *cobra.Command, namesQueues bool) error {
	ctx, cancel := command.WithTimeout(ctx, min(time.Second, ch.timeout))
	defer cancel()
	_, missing := ch.client.Route(ctx, ch.topic)
	if !errors.Is(missing, client.ErrNoTopic) || requireAllBrokers(ctx, ch.client) != nil {
		return nil
	}
	if _, err := ch.client.Route(ctx, message.AutoCreateKey); err == nil {
		outcome, hint := "so the first message creates it", command.SuggestFrom(ch.client, client.ObjectTopic, ch.topic)
		if namesQueues {
			outcome = "and a message that names its queue cannot create it"
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "topic %s does not exist, %s%s\n", ch.topic, outcome, hint)
	} else if known, _ := ch.client.Admin().Topics(ctx); errors.Is(err, client.ErrNoTopic) && len(known) > 0 { // else the brokers are starting
		return missing
	}
	return nil
}

// refresh forgets the choices if the topic has got its first route or another fixed layout. Nothing else, such as a
// broker group that is missing from the route, may move a key.
func (ch *chooser) refresh(ctx context.Context) {
	if ch.route != nil && time.Since(ch.asked) < choiceAge {
		return
	}
	ctx, cancel := command.WithTimeout(ctx, ch.timeout)
	defer cancel()
	route, err := ch.client.RefreshRoute(ctx, ch.topic)
	ch.asked = time.Now()
	hasNewLayout := err == nil && (ch.route == nil || route.FixedLayout != ch.route.FixedLayout)
	if ch.router == nil || hasNewLayout {
		ch.route = route
		ch.router = new(admin.KeyRouter)
		ch.choices = map[wish]choice{}
	}
}

// choose returns the queue for m, or nil if any will do. It may give m a message group.
func (ch *chooser) choose(ctx context.Context, m *client.Message, w wish) (_ *client.Queue, err error) {
	p := m.Properties
	w.key = client.Key{
		MessageGroup: p[message.PropertyShardingKey],
		LiteTopic:    p[message.PropertyLiteTopic],
		Keys:         p[message.PropertyKeys],
	}
	if w == (wish{queue: -1}) {
		return nil, nil
	}
	if !ch.isFresh {
		ch.refresh(ctx)
		ch.isFresh = true
	}
	c, known := ch.choices[w]
	if !known {
		if c.queue, err = ch.lookUp(ctx, m, w); err != nil {
			return nil, err
		}
		c.messageGroup = m.Properties[message.PropertyShardingKey]
		if len(ch.choices) < choicesMax {
			ch.choices[w] = c
		}
	}
	if c.messageGroup != "" {
		m.Properties[message.PropertyShardingKey] = c.messageGroup
	}
	return c.queue, nil
}

func (ch *chooser) lookUp(ctx context.Context, m *client.Message, w wish) (*client.Queue, error) {
	ctx, cancel := command.WithTimeout(ctx, ch.timeout)
	defer cancel()
	switch {
	case w.key.LiteTopic != "":
		q, err := lightadmin.HomeQueue(ctx, ch.client, ch.topic, w.key.LiteTopic)
		return &q, err
	case w.queue >= 0:
		return ch.named(ctx, cmp.Or(ch.broker, w.broker), w.queue)
	}
	q, err := ch.router.Queue(ctx, ch.client, m)
	if q != nil && ch.broker != "" && q.Broker != ch.broker {
		return nil, command.Usagef("--broker: the key belongs in broker group %s; leave the flag out, or add --queue", q.Broker)
	}
	return q, err
}

// named returns a queue by its number. broker may be empty if the topic has only one broker group.
func (ch *chooser) named(ctx context.Context, broker string, id int32) (*client.Queue, error) {
	route, err := ch.client.Route(ctx, ch.topic)
	if err != nil {
		return nil, err
	}
	if broker == "" && (len(route.Brokers) != 1 || strings.Contains(route.FixedLayout, ";")) {
		return nil, command.Usagef("--queue: topic %s is in several broker groups; name one with --broker", ch.topic)
	}
	at := slices.IndexFunc(route.Brokers, func(b client.RouteBroker) bool { return broker == "" || b.Name == broker })
	if at < 0 {
		return nil, fmt.Errorf("the route of topic %s has no broker group %s; --broker names another", ch.topic, broker)
	}
	b := route.Brokers[at]
	if queues := max(b.ReadQueues, b.WriteQueues); id >= queues {
		return nil, command.Usagef("--queue %d: topic %s has %d queues in broker group %s, counted from 0", id, ch.topic, queues, b.Name)
	}
	return &client.Queue{Topic: ch.topic, Broker: b.Name, ID: id}, nil
}
