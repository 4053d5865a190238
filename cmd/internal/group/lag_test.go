package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// A pop consumer takes six of ten messages and acknowledges all but the first. Its offset stays at 0, and its lag is
// five wherever an operator looks.
func TestLagAgreesAfterAcknowledgementsOutOfOrder(t *testing.T) {
	const sent, popped, want = 10, 6, 5
	c := commandtest.NewCluster(t, 1)
	c.MustClient("topic", "create", "orders", "--queues", "1")
	c.MustClient("mqadmin", "updateSubGroup", "-c", "DefaultCluster", "-g", "billing")
	c.MustClient(append([]string{"topic", "produce", "orders"}, slices.Repeat([]string{"-m", "x"}, sent)...)...)
	c.MustClient("group", "reset", "billing", "--to", "first", "--topic", "orders")
	wire, err := client.New(client.Options{NameServers: []string{c.Namesrv}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer wire.Close()
	popAndAckAllButFirst(t, wire, popped)

	member := decode[[]console.NodeMember](t, harness.MustRun(t, "cluster", "status", "--dir", c.Dir, "-o", "json"))[0]
	port := console.Client{Address: member.Admin}
	shown, err := port.Consumer(t.Context(), member.Group, "billing")
	if err != nil || shown.Lag != want {
		t.Errorf("the console shows %+v, %v; want a lag of %d", shown, err, want)
	}
	harness.Eventually(t, "the metric has the console's lag", func() bool {
		page, _ := port.Page(t.Context(), "/metrics")
		return slices.ContainsFunc(strings.Split(page, "\n"), func(line string) bool {
			return strings.HasPrefix(line, "rocketmq_consumer_lag_messages{") && strings.HasSuffix(line, fmt.Sprintf(`topic="orders"} %d`, want))
		})
	})

	t.Run("commands", func(t *testing.T) {
		got := decode[[]queueLag](t, c.MustClient("group", "lag", "billing", "--topic", "orders", "-o", "json"))[0]
		if got.Lag != want || got.Taken != 1 || got.Offset != 0 {
			t.Errorf("group lag shows %+v; want a lag of %d", got, want)
		}
		if out := c.MustClient("mqadmin", "consumerProgress", "-g", "billing", "-t", "orders"); !strings.Contains(out,
			fmt.Sprintf("Consume Diff Total: %d\n", want)) {
			t.Errorf("consumerProgress shows:\n%s\nwant a lag of %d", out, want)
		}
	})
}

// popAndAckAllButFirst pops n messages of topic orders for consumer group billing.
func popAndAckAllButFirst(t *testing.T, c *client.Client, n int32) {
	t.Helper()
	leaders, err := c.Admin().Leaders(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	pop := &protocol.PopMessageHeader{ConsumerGroup: "billing", Topic: "orders", QueueID: protocol.AnyQueue, MaxMsgNums: n,
		InvisibleTime: time.Hour.Milliseconds()}
	resp, err := c.Invoke(t.Context(), leaders[0], protocol.CodePopMessage, pop, nil)
	if err != nil {
		t.Fatal(err)
	}
	var header protocol.PopMessageResponseHeader
	if err := header.Decode(resp.Ext); err != nil {
		t.Fatal(err)
	}
	for at := int64(1); at < int64(n); at++ {
		ack := &protocol.AckMessageHeader{ConsumerGroup: "billing", Topic: "orders", Receipt: header.Receipt("", 0, at).String(), Offset: at}
		if _, err := c.Invoke(t.Context(), leaders[0], protocol.CodeAckMessage, ack, nil); err != nil {
			t.Fatal(err)
		}
	}
}
