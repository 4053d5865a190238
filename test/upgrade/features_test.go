//go:build linux

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// notYet is part of what a present member says to a request that its group is not ready for.
const notYet = "when every member of this broker group runs a release that has them"

// featuresTopic gets the messages of the features. Whoever reads it sees what became of them.
const featuresTopic = "features"

// feature is a request that a group takes from a feature level on. A release that adds one adds a row here, at the end.
type feature struct {
	name string
	// refusals are what members of a release without it say.
	refusals []string
	// use sends a message with the body in the way that is new. Before end, nil if there is nothing left to do, it need
	// not be in its topic, or delivered.
	use func(ctx context.Context, b *broker, body string) (end func(ctx context.Context) error, err error)
}

type ending = func(ctx context.Context) error

var features = []feature{
	{"timed", []string{"accurate timer message is not enabled"}, func(ctx context.Context, b *broker, body string) (ending, error) {
		_, err := b.send(ctx, body, 0, message.KeyValue{Name: message.PropertyTimerDelayMillis, Value: fmt.Sprint(b.wait.Milliseconds())})
		return nil, err
	}},
	{"transaction", []string{"the broker sending transaction message is forbidden"}, func(ctx context.Context, b *broker, body string) (ending, error) {
		half, err := b.send(ctx, body, message.FlagPrepared, message.KeyValue{Name: message.PropertyTransaction, Value: "true"},
			message.KeyValue{Name: message.PropertyProducerGroup, Value: featuresTopic})
		if err != nil {
			return nil, err
		}
		_, place, err := message.ParseOffsetID(half.MsgID)
		if err != nil {
			return nil, err
		}
		end := &protocol.EndTransactionHeader{ProducerGroup: featuresTopic, HalfOffset: half.QueueOffset, Position: int64(place), Outcome: message.FlagCommit}
		return func(ctx context.Context) error {
			_, err := b.request(ctx, protocol.CodeEndTransaction, end, nil) // it ends once, however often that is said
			return err
		}, nil
	}},
	{"taken", []string{"request type 200050 not supported"}, func(ctx context.Context, b *broker, body string) (ending, error) {
		if _, err := b.take(ctx, body); err != nil {
			return nil, err
		}
		if _, err := b.send(ctx, body, 0); err != nil {
			return nil, err
		}
		return func(ctx context.Context) error {
			for taken := ""; !strings.Contains(taken, body); { // the others are in the topic, too
				one, err := b.take(ctx, body)
				if err != nil {
					return err
				}
				if one == "" {
					return errors.New("the message is not delivered")
				}
				taken += one
			}
			return nil
		}, nil
	}},
}

// broker sends requests to whoever leads the group. codes are those that are answers, beside success.
type broker struct {
	*client.Client
	wait     time.Duration // of timed messages
	sent     []string      // what is to be in the topic of the features
	doubtful []string      // what may be in it: the outcome of the send is unknown
}

func (b *broker) request(ctx context.Context, code int32, h protocol.Header, body []byte, codes ...int32) (*remoting.Command, error) {
	route, err := b.RefreshRoute(ctx, featuresTopic)
	if err != nil {
		return nil, err
	}
	leader, ok := route.Leader(route.Brokers[0].Name)
	if !ok {
		return nil, client.ErrNoRoute
	}
	return b.Invoke(ctx, leader, code, h, body, codes...)
}

// take has messages delivered to nobody else of a consumer group for a minute, and returns them as they are stored:
// nothing if none came within a second.
func (b *broker) take(ctx context.Context, group string) (stored string, err error) {
	h := &protocol.PopMessageHeader{ConsumerGroup: group, Topic: featuresTopic, QueueID: protocol.AnyQueue, MaxMsgNums: 32,
		InvisibleTime: time.Minute.Milliseconds(), PollTime: time.Second.Milliseconds()}
	answer, err := b.request(ctx, protocol.CodePopMessage, h, nil, protocol.Success, protocol.PollingTimeout)
	if err != nil {
		return "", err
	}
	return string(answer.Body), nil
}

func (b *broker) send(ctx context.Context, body string, flags int32, properties ...message.KeyValue) (stored protocol.SendMessageResponseHeader, err error) {
	text := message.SetProperties("", append(properties, message.KeyValue{Name: message.PropertyUniqueKey, Value: body})...)
	h := &protocol.SendMessageHeader{ProducerGroup: featuresTopic, Topic: featuresTopic, SysFlag: flags, BornTimestamp: time.Now().UnixMilli(), Properties: text}
	answer, err := b.request(ctx, protocol.CodeSendMessageV2, h, []byte(body))
	if err != nil {
		return stored, err
	}
	return stored, stored.Decode(answer.Ext)
}

// openFeatures makes the topic of the features. Timed messages wait for so long.
func (g *group) openFeatures(wait time.Duration) *broker {
	g.t.Helper()
	b := &broker{Client: g.NewClient(client.Options{}), wait: wait}
	g.t.Cleanup(func() { b.Close() })
	g.insist("the topic of the features is created", func(ctx context.Context) error {
		return b.Admin().CreateTopic(ctx, "", client.TopicSpec{Name: featuresTopic, ReadQueues: 1, WriteQueues: 1})
	})
	return b
}

// refuses holds that features are refused which members of the old release do not have, and why. upgraded are the
// members of the present release. When only one old member is left, the refusal must come from a present one.
func (g *group) refuses(b *broker, upgraded map[string]bool) {
	g.t.Helper()
	presentLeads := len(upgraded) == len(g.Members)-1
	for _, f := range features[g.old.features:] {
		reasons := append([]string{notYet}, f.refusals...)
		if presentLeads {
			reasons = reasons[:1]
		}
		g.until(f.name+" is refused", func() bool {
			_, err := f.use(g.t.Context(), b, "too-early")
			if err == nil {
				g.t.Fatalf("%s is taken by a group that has an old member", f.name)
			}
			if says(err, reasons) {
				return true
			}
			if presentLeads && says(err, f.refusals) { // the old member has won an election
				g.lead(slices.Min(slices.Collect(maps.Keys(upgraded))))
			}
			return false // no leader, or another one
		})
	}
}

// says reports whether err is an answer of a broker that gives one of the reasons.
func says(err error, reasons []string) bool {
	var answer *client.ResponseError
	return errors.As(err, &answer) && slices.ContainsFunc(reasons, func(reason string) bool { return strings.Contains(answer.Remark, reason) })
}

// begins uses some features, and returns what ends that. when makes the messages differ. An attempt that fails, as in
// an election, is repeated with another message; a refusal of the feature fails the test.
func (g *group) begins(b *broker, some []feature, when string) (end func()) {
	g.t.Helper()
	ends := map[string]ending{}
	for _, f := range some {
		attempt := 0
		g.insist(f.name+" is used "+when, func(ctx context.Context) error {
			attempt++
			body := fmt.Sprintf("%s-%s-%d", f.name, when, attempt)
			end, err := f.use(ctx, b, body)
			switch {
			case says(err, append([]string{notYet}, f.refusals...)):
				g.t.Fatalf("%s is refused: %v", body, err)
			case err == nil:
				b.sent = append(b.sent, body)
				if end != nil {
					ends[body] = end
				}
			case client.OutcomeOf(err) == client.Unknown:
				g.t.Logf("%s: %v", body, err)
				b.doubtful = append(b.doubtful, body)
			}
			return err
		})
	}
	return func() {
		g.t.Helper()
		for body, end := range ends {
			g.insist(body+" ends", end)
		}
	}
}

// checkFeatures waits until each acknowledged message of the features is there once, and no other, except at most one
// copy of each message whose outcome is unknown.
func (g *group) checkFeatures(b *broker) {
	g.t.Helper()
	slices.Sort(b.sent)
	var got []string
	g.until("the messages of the features", func() bool {
		got = g.readFeatures(b)
		for _, body := range b.doubtful {
			if i := slices.Index(got, body); i >= 0 {
				got = slices.Delete(got, i, i+1)
			}
		}
		return len(got) >= len(b.sent)
	})
	if !slices.Equal(got, b.sent) {
		g.t.Errorf("got %q, want %q", got, b.sent)
	}
}

// readFeatures returns the bodies in the topic of the features, sorted.
func (g *group) readFeatures(b *broker) (bodies []string) {
	route, err := b.Route(g.t.Context(), featuresTopic)
	if err != nil {
		return nil
	}
	got, err := b.NewPullConsumer(featuresTopic).Pull(g.t.Context(), client.NewPullRequest(route.ReadQueues()[0], 0))
	if err != nil {
		return nil
	}
	for _, m := range got.Messages {
		bodies = append(bodies, string(m.Body))
	}
	slices.Sort(bodies)
	return bodies
}

// events are the kinds of what the group has kept of its history.
func (g *group) events() (kinds []string) {
	g.t.Helper()
	var out []byte
	g.insist("raftmq events", func(context.Context) (err error) {
		out, err = run("", present, "events", "--dir", g.Dir, "-o", "json")
		return err
	})
	var all []struct{ Kind string }
	if err := json.Unmarshal(out, &all); err != nil {
		g.t.Fatal(err)
	}
	for _, e := range all {
		kinds = append(kinds, e.Kind)
	}
	return kinds
}
