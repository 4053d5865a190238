package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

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
)

// chooser chooses the queues of the messages that topic produce sends.
type chooser struct {
	client  *client.Client
	topic   string
	broker  string // of --broker
	timeout time.Duration

	route   *client.Route // by which the choices were made; nil if the topic had none
	asked   time.Time     // when the route was last asked for
	router  *admin.KeyRouter
	choices map[wish]choice
}

// wish is what decides about the queue of a message.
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
func (ch *chooser) checkTopic(ctx context.Context, cmd *cobra.Command) error {
	ctx, cancel := command.WithTimeout(ctx, min(time.Second, ch.timeout))
	defer cancel()
	_, missing := ch.client.Route(ctx, ch.topic)
	if !errors.Is(missing, client.ErrNoTopic) || requireAllBrokers(ctx, ch.client) != nil {
		return nil
	}
	if _, err := ch.client.Route(ctx, message.AutoCreateKey); err == nil {
		hint := command.SuggestFrom(ch.client, client.ObjectTopic, ch.topic)
		fmt.Fprintf(cmd.ErrOrStderr(), "topic %s does not exist, so the first message creates it%s\n", ch.topic, hint)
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
	if ch.asked = time.Now(); ch.router == nil || err == nil && (ch.route == nil || route.FixedLayout != ch.route.FixedLayout) {
		ch.route, ch.router, ch.choices = route, new(admin.KeyRouter), map[wish]choice{}
	}
}

// choose returns the queue for m, or nil if any will do. It may give m a message group.
func (ch *chooser) choose(ctx context.Context, m *client.Message, w wish) (_ *client.Queue, err error) {
	p := m.Properties
	w.key = client.Key{MessageGroup: p[message.PropertyShardingKey], LiteTopic: p[message.PropertyLiteTopic], Keys: p[message.PropertyKeys]}
	if w == (wish{queue: -1}) {
		return nil, nil
	}
	ch.refresh(ctx)
	c, known := ch.choices[w]
	if !known {
		if c.queue, err = ch.lookUp(ctx, m, w); err != nil {
			return nil, err
		}
		if c.messageGroup = m.Properties[message.PropertyShardingKey]; len(ch.choices) < choicesMax {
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
