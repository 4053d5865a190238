package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/harness"
)

// A parent topic and its consumer group are created in the forms. Its lite topics are searched and paged, and the names
// of light queues stay text.
func TestLiteTopicsAreBrowsed(t *testing.T) {
	t.Parallel()
	c := newFaultyCluster(t, "g").up()
	n := c.nodes[0]
	harness.MustRetry(t, func() error {
		if level := n.broker.Status().Level; level < state.LevelTopicKinds {
			return fmt.Errorf("feature level %d", level)
		}
		return nil
	})
	p := open(t, n.admin, "en")
	p.visit("/topics")
	p.press("Create topic")
	p.set("Name", "chat")
	p.set("Message type", "LITE")
	p.set("Expiration of lite topics", "2h")
	p.reads("--lite-expiration 2h")
	p.confirm("Create topic")
	p.openTab("Lite topics")
	p.reads("No lite topics yet")

	p.visit("/groups")
	p.press("Create consumer group")
	p.set("Name", "gateways")
	p.set("Parent of its lite topics", "chat")
	p.set("Subscription mode", "wildcard")
	p.reads("--lite-parent chat --lite-mode wildcard")
	p.confirm("Create consumer group")
	p.reads("Wildcard: the clients share all lite topics", "reads the lite topics of chat")

	const markup = "%LMQ%<img src=x onerror=alert(1)>"
	wire, err := client.New(client.Options{NameServers: c.nameServers, Timeout: harness.Patience})
	harness.Must(c.t, err)
	defer wire.Close()
	producer := wire.NewProducer(client.ProducerOptions{RetryFor: harness.Patience})
	send := func(property, value string) {
		harness.MustRetry(t, func() error {
			_, err := producer.Send(t.Context(), &client.Message{Topic: "chat", Body: []byte("x"), Properties: map[string]string{property: value}})
			return err
		})
	}
	for i := range 51 {
		send(message.PropertyLiteTopic, fmt.Sprintf("session-%02d", i))
	}
	send(message.PropertyMultiDispatch, markup)
	p.press("Lite topics")
	p.reads("session-00", "session-49", "Page 1")
	p.lacks("session-50")
	p.press("Next")
	p.reads("session-50", "Page 2")
	p.press("session-50")
	p.reads("gateways", "All clients", "raftmq light consume chat/session-50")
	p.closeDialog()
	p.set("Name begins with", strings.TrimSuffix(markup, ">"))
	p.clickOn(`//form[@class="filters"]/button`)
	p.reads(markup)
	p.gone("main img")
}
