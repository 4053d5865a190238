package dlq

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// die has a consumer group refuse n messages until they are dead letters.
func die(t *testing.T, c *harness.Cluster, n int) {
	t.Helper()
	cl, err := client.New(client.Options{NameServers: []string{c.Namesrv}, Timeout: harness.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx := t.Context()
	g := protocol.DefaultSubscriptionGroupConfig("billing")
	g.RetryMaxTimes = 0 // the first refusal is the last
	if err := cl.Admin().CreateGroup(ctx, "", g); err != nil {
		t.Fatal(err)
	}
	args := []string{"topic", "produce", "orders", "--key", "k1 k2", "--tag", "paid", "--property", "user==1+1"}
	for i := range n {
		args = append(args, "-m", fmt.Sprintf("order %03d", i))
	}
	c.MustClient(args...)
	consumer, err := cl.NewPushConsumer(client.ConsumerOptions{Group: "billing", From: client.FromFirst,
		Subscriptions: []client.Subscription{{Topic: "orders", Tags: "*"}},
		Handle:        func(context.Context, client.Queue, []*message.Message) client.Result { return client.ReconsumeLater }})
	if err != nil {
		t.Fatal(err)
	}
	consuming, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- consumer.Run(consuming) }()
	defer func() { stop(); <-done }()
	harness.Eventually(t, "the messages are dead letters", func() bool {
		stats, err := cl.Admin().TopicStats(ctx, "%DLQ%billing")
		return err == nil && stats[0].Bounds.Max-stats[0].Bounds.Min >= offset.Queue(n)
	})
}

// lock takes a queue as a consumer in order does, until the test ends.
func lock(t *testing.T, c *harness.Cluster, group string) {
	t.Helper()
	cl, err := client.New(client.Options{NameServers: []string{c.Namesrv}, ClientID: "orderly", Timeout: harness.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	body := protocol.LockBatchRequest{ClientID: "orderly", ConsumerGroup: group, MQSet: []protocol.MessageQueue{{Topic: "orders", BrokerName: "RaftNode00"}}}
	leaders, err := cl.Admin().Leaders(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cl.Invoke(t.Context(), leaders[0], protocol.CodeLockBatchMQ, nil, body.Encode()); err != nil {
		t.Fatal(err)
	}
}

// bodies are those that a command prints as JSON lines.
func bodies(t *testing.T, lines string) (all []string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var l struct{ Body string }
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		all = append(all, l.Body)
	}
	slices.Sort(all)
	return all
}

// adminPorts are those of the nodes that run.
func adminPorts(t *testing.T, c *harness.Cluster) (all []string) {
	t.Helper()
	var status struct {
		Nodes []struct {
			Alive bool
			Admin string
		}
	}
	if err := json.Unmarshal([]byte(harness.MustRun(t, "dev", "status", "-o", "json", "--dir", c.Dir)), &status); err != nil {
		t.Fatal(err)
	}
	for _, n := range status.Nodes {
		if n.Alive {
			all = append(all, n.Admin)
		}
	}
	return all
}

// resendAt sends dead letters again as the console does.
func resendAt(t *testing.T, admin, body string) (sent, before int64) {
	t.Helper()
	resp, err := http.Post("http://"+admin+"/v1/groups/RaftNode00/consumers/billing/resend", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var o outcome
	if err := json.NewDecoder(resp.Body).Decode(&o); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", body, resp.Status, err)
	}
	return o.Sent, o.Before
}

// TestDeadLettersOfARealCluster lists, exports and sends again what a consumer has refused, while leaders die.
func TestDeadLettersOfARealCluster(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	c.MustClient("topic", "create", "orders", "--queues", "2")
	const n = 300
	die(t, c, n)
	if out := c.MustClient("dlq", "list", "billing", "--count", "2"); strings.Count(out, "\n") != 3 || !strings.Contains(out, "k1 k2") {
		t.Error(out)
	}
	if out := c.MustClient("dlq", "list", "billing", "--count", "1", "-o", "json"); strings.Contains(out, `"resent`) {
		t.Errorf("marked before it was resent: %s", out)
	}
	c.Kill("leader")
	exported := bodies(t, c.MustClient("dlq", "export", "billing", "--timeout", harness.Patience.String()))
	if len(exported) != n || exported[0] != "order 000" || len(slices.Compact(exported)) != n {
		t.Errorf("%d dead letters were exported while a leader was elected", len(exported))
	}
	for _, step := range []struct {
		args         string
		sent, before int64
	}{
		{"--dry-run", n, 0},
		{"--key nothing", 0, 0},
		{"--since 1h --topic orders", n, 0},
		{"", 0, n},
		{"--to topic", n, 0},
		{"--to topic", 0, n},
		{"--again", n, 0},
	} {
		var o outcome
		out := c.MustClient(append([]string{"dlq", "resend", "billing", "-o", "json"}, strings.Fields(step.args)...)...)
		if err := json.Unmarshal([]byte(out), &o); err != nil || o.Sent != step.sent || o.Before != step.before {
			t.Errorf("resend %s: %s", step.args, out)
		}
	}
	if out := c.MustClient("dlq", "list", "billing", "--count", "40"); strings.Count(out, " group,topic\n") != 40 {
		t.Errorf("not marked as resent: %s", out)
	}
	for topic, want := range map[string]int{"%RETRY%billing": 2 * n, "orders": 2 * n} {
		all := bodies(t, c.MustClient("topic", "consume", topic, "--from", "first", "--count", fmt.Sprint(want), "--timeout", "20s", "-o", "json"))
		if len(all) != want || len(slices.Compact(all)) != n {
			t.Errorf("%s has %d messages", topic, len(all))
		}
	}
	for _, admin := range adminPorts(t, c) { // the console sees the same marks, at each node
		for _, to := range []string{"group", "topic"} {
			if sent, before := resendAt(t, admin, fmt.Sprintf(`{"to":%q}`, to)); sent != 0 || before != n {
				t.Errorf("%s, to the %s: %d sent, %d before", admin, to, sent, before)
			}
		}
		if sent, _ := resendAt(t, admin, `{"to":"topic","again":true,"dry_run":true,"key":"k2"}`); sent != n {
			t.Errorf("%s: %d would be sent again", admin, sent)
		}
	}
	lock(t, c, "billing")
	r := c.Client("dlq", "resend", "billing", "--again")
	if r.Code != 2 || !strings.Contains(r.Stderr, "add --to topic") {
		t.Errorf("resend to a group that consumes in order, and does not say so: %+v", r)
	}
	if out := c.MustClient("dlq", "resend", "billing", "--to", "topic", "-o", "json"); !strings.Contains(out, `"sent": 0`) {
		t.Errorf("what came back was sent: %s", out)
	}
	for args, want := range map[string]string{
		"list nobody":                  "no such consumer group: nobody",
		"list billing --since 9999":    "is not a time",
		"export billing -o xml":        "use json or csv",
		"export billing --bom":         "--bom requires -o csv",
		"resend billing --to everyone": "use group or topic",
	} {
		if r := c.Client(append([]string{"dlq"}, strings.Fields(args)...)...); r.Code == 0 || !strings.Contains(r.Stderr, want) {
			t.Errorf("%s: %+v", args, r)
		}
	}
}
