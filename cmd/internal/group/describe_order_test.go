package group

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

func TestDescribeSaysWhenTheOrderOfATopicIsIgnored(t *testing.T) {
	t.Parallel()
	c := commandtest.NewCluster(t, 1)
	c.MustClient("group", "create", "billing")
	consumer, err := client.New(client.Options{NameServers: []string{c.Namesrv}})
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	for topic, options := range map[string]string{"plain": "", "fifo": "-a +message.type=FIFO", "flagged": "-o true"} {
		c.MustClient(strings.Fields("mqadmin updateTopic -c DefaultCluster -t " + topic + " " + options)...)
		harness.Eventually(t, "offsets in "+topic, func() bool {
			route, err := consumer.Route(t.Context(), topic)
			return err == nil && consumer.CommitOffset(t.Context(), "billing", route.ReadQueues()[0], 0) == nil
		})
	}
	if out := c.MustClient("group", "describe", "billing"); !strings.Contains(out, "ordered topic fifo, flagged out of order") {
		t.Errorf("got %s", out)
	}
	c.MustClient("group", "create", "billing", "--ordered")
	if out := c.MustClient("group", "describe", "billing"); strings.Contains(out, "out of order") {
		t.Errorf("an ordered consumer group: %s", out)
	}
}
