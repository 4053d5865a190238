package group

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func TestQueuesAsTheyArePrinted(t *testing.T) {
	for text, want := range map[string]admin.Scope{"": {QueueID: admin.AllQueues}, "3": {QueueID: 3}, "b/3": {Broker: "b", QueueID: 3}} {
		var got admin.Scope
		if err := got.ParseQueue(text); err != nil || got != want {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"x", "-1", "/3", "b/", "99999999999"} {
		if err := new(admin.Scope).ParseQueue(text); err == nil {
			t.Errorf("%q is a queue", text)
		}
	}
}

// consume joins a group until the test ends, and hands over the body of each message.
func consume(t *testing.T, namesrv, group, topic string) <-chan string {
	t.Helper()
	c, err := client.New(client.Options{NameServers: []string{namesrv}, Timeout: harness.Patience})
	if err != nil {
		t.Fatal(err)
	}
	bodies := make(chan string, 100)
	consumer, err := c.NewPushConsumer(client.ConsumerOptions{Group: group, From: client.FromFirst,
		Subscriptions: []client.Subscription{{Topic: topic, Tags: "*"}},
		Handle: func(_ context.Context, _ client.Queue, all []*message.Message) client.Result {
			for _, m := range all {
				bodies <- string(m.Body)
			}
			return client.Consumed
		}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- consumer.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		<-done
		c.Close()
	})
	return bodies
}

// take waits for so many messages.
func take(t *testing.T, bodies <-chan string, n int) map[string]bool {
	t.Helper()
	got := map[string]bool{}
	for len(got) < n {
		select {
		case b := <-bodies:
			got[b] = true
		case <-time.After(harness.Patience):
			t.Fatalf("only %v came", got)
		}
	}
	return got
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return v
}

// TestGroupsOfARealCluster goes through the life of a group: it reads, falls behind, is moved while its client runs and
// while none does, and the leader dies.
func TestGroupsOfARealCluster(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	c.MustClient("topic", "create", "orders", "--queues", "1")
	send := func(from, to int) {
		args := []string{"topic", "produce", "orders"}
		for i := from; i < to; i++ {
			args = append(args, "-m", fmt.Sprint(i))
		}
		c.MustClient(args...)
	}
	send(0, 5)
	lag := func() queueLag {
		return decode[[]queueLag](t, c.MustClient("group", "lag", "billing", "--topic", "orders", "-o", "json", "--timeout", harness.Patience.String()))[0]
	}

	t.Run("with a client", func(t *testing.T) {
		bodies := consume(t, c.Namesrv, "billing", "orders")
		take(t, bodies, 5)
		d := decode[description](t, c.MustClient("group", "describe", "billing", "-o", "json"))
		if len(d.Members) != 1 || d.Members[0].Language != "GO" || d.Model != "CLUSTERING" || d.Subscriptions[len(d.Subscriptions)-1].Topic != "orders" {
			t.Errorf("%+v", d)
		}
		harness.Eventually(t, "its offset is stored", func() bool { return lag().Offset == 5 })
		if out := c.MustClient("group", "reset", "billing", "--to", "2", "--topic", "orders"); !strings.Contains(out, "3 replayed") {
			t.Error(out)
		}
		if got := take(t, bodies, 3); got["0"] || got["1"] || !got["2"] {
			t.Errorf("after a reset to 2: %v", got)
		}
	})

	send(5, 8)
	c.Kill("leader")
	if l := lag(); l.Max != 8 || l.Seconds <= 0 || l.Lag != l.Max-l.Offset || l.Lag < 3 {
		t.Errorf("without a client, while a leader is elected: %+v", l)
	}
	if moves := decode[[]move](t, c.MustClient("group", "reset", "billing", "--to", "first", "--dry-run", "-o", "json")); len(moves) != 1 ||
		moves[0].After != 0 || lag().Offset == 0 {
		t.Errorf("a dry run: %+v, then %+v", moves, lag())
	}
	c.MustClient("group", "reset", "billing", "--to", "first")
	if lag().Lag != 8 {
		t.Errorf("after a reset to the first message: %+v", lag())
	}
	c.MustClient("group", "reset", "billing", "--to", "last")
	if lag().Lag != 0 {
		t.Errorf("after a reset to the end: %+v", lag())
	}
	c.MustClient("group", "reset", "billing", "--to", "1h", "--queue", "0")
	if lag().Lag != 8 {
		t.Errorf("after a reset to an hour ago: %+v", lag())
	}
	groups := decode[[]summary](t, c.MustClient("group", "list", "-o", "json"))
	if len(groups) != 1 || groups[0] != (summary{Group: "billing", Topics: 1, Lag: 8, Backlog: offset.Backlog{Ready: 8}}) {
		t.Errorf("%+v", groups)
	}

	for args, want := range map[string]string{
		"reset billing":                            "missing flag --to",
		"reset billing --to 99 --topic orders":     "no queue has this offset",
		"reset billing --to first --topic nothing": "there is no topic nothing",
		"reset billing --to first --queue 7":       "there is no such queue",
		"reset nobody --to first":                  "no such consumer group: nobody",
		"lag nobody":                               "no such consumer group: nobody",
		"describe billing -o xml":                  "use table or json",
	} {
		if r := c.Client(append([]string{"group"}, strings.Fields(args)...)...); r.Code == 0 || !strings.Contains(r.Stderr, want) {
			t.Errorf("%s: %+v", args, r)
		}
	}
}

// Who contradicts whom stands where people look for lost messages, in one line of a terminal whatever the names are.
func TestContradictionsAreExplained(t *testing.T) {
	wants := func(tags string) client.Running {
		return client.Running{Subscriptions: []protocol.SubscriptionData{{Topic: "orders", SubString: tags}}}
	}
	d := &description{Contradictions: contradictions(map[string]client.Running{"a\x1b[2J": wants("paid"), "b": wants("*"), "c": wants("*"), "old": {}})}
	var out strings.Builder
	d.print(&out)
	for _, want := range []string{"conflicting subscriptions to topic orders", "\n  *: b, c\n", "\n  paid: a",
		"Give all clients of the consumer group the same subscriptions"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, out.String())
		}
	}
	if strings.ContainsRune(out.String(), '\x1b') {
		t.Error("a name reaches the terminal as it is")
	}
}

func TestResetOfOneLiteTopicOrLightQueue(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	for _, step := range [][2]string{
		{"topic create chat --type LITE"}, {"group create gateways --lite-parent chat"}, {"topic create events"}, {"group create devices"},
		{"topic produce chat --lite-topic a -m 1 -m 2"}, {"topic produce chat --lite-topic b -m 3"}, {"topic produce events --light-queue d -m 4"},
		{"group reset gateways --topic chat/a --to last --dry-run", "2 skipped"},
		{"group reset gateways --topic chat/a --to last", "2 skipped"},
		{"group reset gateways --topic %LMQ%$chat$a --to 1", "1 replayed"},
		{"group reset gateways --topic chat/b --to last", "1 skipped"},
		{"group reset devices --topic %LMQ%d --to last", "1 skipped"},
		{"group reset devices --to first", "1 replayed"},
		{"group reset devices --topic %LMQ%d --to last", "1 skipped"},
	} {
		if out := c.MustClient(strings.Fields(step[0])...); !strings.Contains(out, step[1]) {
			t.Errorf("%s printed %s, want %q", step[0], out, step[1])
		}
	}
	for args, want := range map[string]string{
		"gateways --topic chat/c --to last": "no lite topic", "gateways --topic chat/a --to 9": "no such queue or offset",
		"nobody --topic chat/a --to last": "nobody",
	} {
		if r := c.Client(strings.Fields("group reset --timeout 1h " + args)...); r.Code == 0 || !strings.Contains(r.Stderr, want) {
			t.Errorf("%s: %+v, want %q", args, r, want)
		}
	}
}
