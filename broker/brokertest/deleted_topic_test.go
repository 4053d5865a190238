package brokertest_test

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/brokertest"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A producer keeps its route for a while after somebody else has deleted the topic. A broker would create the topic
// again for such a send. In package client, this test would make go test compile the whole broker a second time.
func TestNoAutoCreateDoesNotBringBackADeletedTopic(t *testing.T) {
	t.Setenv("GOTMPDIR", vfs.LargeMemDir(t)) // the cluster keeps its data in t.TempDir(), and a slow fsync would fail a send
	mq := brokertest.Start(t, brokertest.Options{Topics: []string{"single", "batch", "control"}})
	connect := func() *client.Client {
		c, err := client.New(client.Options{NameServers: []string{mq.NameServerAddr}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	for _, tt := range []struct {
		topic        string
		count        int
		noAutoCreate bool
	}{{"single", 1, true}, {"batch", 2, true}, {"control", 1, false}} {
		p := connect().NewProducer(client.ProducerOptions{NoAutoCreate: tt.noAutoCreate, Retries: -1, DefaultQueues: 8})
		send := func() (err error) {
			m := &client.Message{Topic: tt.topic, Body: []byte("x")}
			if tt.count == 1 {
				_, err = p.Send(t.Context(), m)
			} else {
				_, err = p.SendBatch(t.Context(), []*client.Message{m, m})
			}
			return err
		}
		if err := send(); err != nil {
			t.Fatal(err)
		}
		if err := connect().Admin().DeleteTopic(t.Context(), "", tt.topic); err != nil {
			t.Fatal(err)
		}
		if err := send(); (tt.noAutoCreate && !client.IsCode(err, protocol.TopicNotExist)) || (!tt.noAutoCreate && err != nil) {
			t.Errorf("%s: the send after the deletion ends with %v", tt.topic, err)
		}
	}
}
