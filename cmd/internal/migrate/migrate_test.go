package migrate

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// cluster is a running server with a client of it.
type cluster struct {
	t       *testing.T
	namesrv string
	*client.Client
}

// start runs raftmq server. RocketMQ's own brokers are moved by scripts/migration-check.sh.
func start(t *testing.T) *cluster {
	t.Helper()
	namesrv := harness.StartServer(t).Namesrv
	app, err := client.New(client.Options{NameServers: []string{namesrv}, Timeout: harness.Patience})
	harness.Must(t, err)
	c := &cluster{t: t, namesrv: namesrv, Client: app}
	t.Cleanup(func() { c.Close() })
	return c
}

// send sends bodies to the first queue of a topic.
func (c *cluster) send(topic string, bodies ...string) {
	c.t.Helper()
	p := c.NewProducer(client.ProducerOptions{})
	for _, body := range bodies {
		m := &client.Message{Topic: topic, Body: []byte(body), Tags: "paid", Keys: []string{"key-" + body}, Properties: map[string]string{"shop": "7"}}
		if _, err := p.SendTo(c.t.Context(), c.queue(topic), m); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *cluster) queue(topic string) client.Queue {
	c.t.Helper()
	r, err := c.Route(c.t.Context(), topic)
	if err != nil {
		c.t.Fatal(err)
	}
	return client.Queue{Topic: topic, Broker: r.Brokers[0].Name}
}

// unread are the messages that a group has not read.
func (c *cluster) unread(group, topic string) []*message.Message {
	c.t.Helper()
	return c.unreadIn(group, c.queue(topic))
}

func (c *cluster) unreadIn(group string, q client.Queue) (out []*message.Message) {
	c.t.Helper()
	at, _, err := c.CommittedOffset(c.t.Context(), group, q)
	if err != nil {
		c.t.Fatal(err)
	}
	for r := client.NewPullRequest(q, at); ; {
		got, err := c.NewPullConsumer("looks").Pull(c.t.Context(), r)
		if err != nil {
			c.t.Fatal(err)
		}
		if len(got.Messages) == 0 {
			return out
		}
		out, r.Offset = append(out, got.Messages...), got.Next
	}
}

func bodies(all []*message.Message) (out []string) {
	for _, m := range all {
		out = append(out, string(m.Body))
	}
	return out
}

func (c *cluster) reads(group, topic string, upTo offset.Queue) {
	c.t.Helper()
	if err := c.CommitOffset(c.t.Context(), group, c.queue(topic), upTo); err != nil {
		c.t.Fatal(err)
	}
}

// mirror runs raftmq migrate once.
func mirror(t *testing.T, from, to *cluster, more ...string) Report {
	t.Helper()
	said := harness.MustRun(t, append([]string{"migrate", "--from", from.namesrv, "--to", to.namesrv, "-o", "json"}, more...)...)
	var r Report
	if err := json.Unmarshal([]byte(said), &r); err != nil {
		t.Fatalf("%v in %s", err, said)
	}
	return r
}

// TestNothingIsLost moves a topic with two groups, one after the other, with producers that move first.
func TestNothingIsLost(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two servers")
	}
	old, new := start(t), start(t)
	ctx := context.WithoutCancel(t.Context())
	if err := old.Admin().CreateTopic(ctx, "", client.TopicSpec{Name: "orders", ReadQueues: 3, Order: true}); err != nil {
		t.Fatal(err)
	}
	slow := protocol.DefaultSubscriptionGroupConfig("slow")
	slow.RetryMaxTimes = 3
	for _, g := range []protocol.SubscriptionGroupConfig{slow, protocol.DefaultSubscriptionGroupConfig("quick")} {
		if err := old.Admin().CreateGroup(ctx, "", g); err != nil {
			t.Fatal(err)
		}
	}
	old.send("orders", "1", "2", "3", "4", "5", "6")
	old.reads("slow", "orders", 2)
	old.reads("quick", "orders", 5)

	if r := mirror(t, old, new, "--dry-run"); r.Left != 4 {
		t.Errorf("a dry run says that %d messages are left, not the 4 that slow has not read", r.Left)
	}
	if _, err := new.Route(ctx, "orders"); err == nil {
		t.Error("a dry run made the topic")
	}
	if r := harness.Run(t, "migrate", "--from", old.namesrv, "--to", new.namesrv, "--topic", "ordres"); r.Code != 2 ||
		!strings.Contains(r.Stderr, "no such topic: ordres") {
		t.Errorf("a topic that is none: %+v", r)
	}
	if r := mirror(t, old, new, "--once", "--topic", "orders"); r.Copied != 4 || r.Left != 0 {
		t.Errorf("%+v", r)
	}
	check := func(when, group string, want ...string) []*message.Message {
		t.Helper()
		got := new.unread(group, "orders")
		if !slices.Equal(bodies(got), want) {
			t.Errorf("%s %s has %q to read, want %q", when, group, bodies(got), want)
		}
		return got
	}
	first := check("after the copy", "slow", "3", "4", "5", "6")[0]
	check("after the copy", "quick", "6")
	original := old.unread("slow", "orders")[0]
	if p := message.ParseProperties(first.Properties); p["TAGS"] != "paid" || p["KEYS"] != "key-3" || p["shop"] != "7" ||
		!strings.HasSuffix(p[PropertyOrigin], "@0@2") ||
		p["UNIQ_KEY"] != message.ParseProperties(original.Properties)["UNIQ_KEY"] || first.BornTimestamp != original.BornTimestamp {
		t.Errorf("copied as %q, born %d", p, first.BornTimestamp)
	}
	topic, err := new.Admin().TopicAt(ctx, leader(t, new), "orders")
	if err != nil || topic.ReadQueueNums != 3 || !topic.Order {
		t.Errorf("the topic is %+v, %v", topic, err)
	}
	if g, err := new.Admin().GroupAt(ctx, leader(t, new), "slow"); err != nil || g.RetryMaxTimes != 3 {
		t.Errorf("the group is %+v, %v", g, err)
	}

	old.reads("slow", "orders", 4)
	old.send("orders", "7")
	new.send("orders", "new 1") // a producer has moved
	old.send("orders", "8")
	if r := mirror(t, old, new, "--once"); r.Copied != 2 {
		t.Errorf("the second run copied %d", r.Copied)
	}
	check("with a producer that moved", "slow", "5", "6", "new 1", "7", "8")
	old.reads("quick", "orders", 8)
	mirror(t, old, new, "--once")
	check("having read all of the old cluster", "quick", "new 1", "7", "8")
	new.reads("slow", "orders", 7) // it has moved, and goes on there
	if r := mirror(t, old, new, "--once"); r.Copied != 0 {
		t.Errorf("a run without anything new copied %d", r.Copied)
	}
	check("having moved", "slow")
	if r := mirror(t, old, new, "--dry-run"); r.Left != 0 {
		t.Errorf("at the end %d messages are left", r.Left)
	}
}

func leader(t *testing.T, c *cluster) string {
	t.Helper()
	addrs, err := c.Admin().Leaders(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return addrs[0]
}

func TestOneClusterIsNotTwo(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a server")
	}
	c := start(t)
	if r := harness.Run(t, "migrate", "--from", c.namesrv, "--to", c.namesrv); r.Code != 2 || !strings.Contains(r.Stderr, "the same cluster") {
		t.Errorf("%+v", r)
	}
}

// The offsets in the queues of a parent topic say nothing about the readers of its lite topics and light queues.
func TestBacklogOfLiteTopicsAndLightQueuesIsCopied(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two servers")
	}
	old, new := start(t), start(t)
	run := func(c *cluster, args string) string {
		return harness.MustRun(t, append(strings.Fields(args), "-n", c.namesrv)...)
	}
	for _, args := range []string{
		"topic create chat --queues 1 --type LITE", "topic create events --queues 1", "group create gateways --lite-parent chat", "group create audit",
		"topic produce chat --lite-topic a -m unread", "topic produce events --light-queue b -m unread",
	} {
		run(old, args)
	}
	old.reads("audit", "chat", 1)
	old.reads("audit", "events", 1)
	mirror(t, old, new, "--once")
	for parent, name := range map[string]string{"chat": "chat/a", "events": "%LMQ%b"} {
		if got := run(new, "light consume --count 1 "+name); !strings.Contains(got, "unread") {
			t.Errorf("%s has %q", name, got)
		}
		if again := new.unread("audit", parent); len(again) > 0 {
			t.Errorf("audit gets %q of %s again", bodies(again), parent)
		}
	}
}
