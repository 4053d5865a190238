package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
)

// TestConsumersRunThroughARestore restores a backup under stock consumers that have read past its end. They get what is
// sent afterwards.
func TestConsumersRunThroughARestore(t *testing.T) {
	t.Parallel()
	c := newOwnCluster(t, clusterOptions{})
	topic := c.newTopic(t, 2)
	sinks := map[string]*sink{}
	for kind, option := range map[string]consumer.Option{
		"concurrent": consumer.WithConsumerOrder(false), "orderly": consumer.WithConsumerOrder(true), "broadcast": consumer.WithConsumerModel(consumer.BroadCasting),
	} {
		group := unique(t, kind)
		forgetLocalOffsets(t, group)
		sinks[kind] = &sink{}
		c.startConsumer(t, group, topic, "*", sinks[kind], option, consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	}
	deliver := func(want []string) {
		t.Helper()
		send(t, c.newProducer(t), topic, want...)
		eventually(t, catchUp, func() error {
			for kind, s := range sinks {
				got := s.deliveries()
				for _, body := range want {
					if !slices.ContainsFunc(got, func(d delivery) bool { return d.body == body }) {
						return fmt.Errorf("the %s consumer lacks %s", kind, body)
					}
				}
			}
			return nil
		})
	}
	deliver(bodies("kept", 10))
	file := filepath.Join(t.TempDir(), "group.tar")
	c.raftmq("backup", "create", file, "--dir", c.dir)
	deliver(bodies("lost", 40))

	for _, n := range c.nodes() {
		c.kill(n)
	}
	logs, _ := filepath.Glob(filepath.Join(c.dir, "*", "*", "commitlog"))
	for _, log := range logs {
		if err := os.RemoveAll(filepath.Dir(log)); err != nil {
			t.Fatal(err)
		}
	}
	c.raftmq("backup", "restore", file, "-c", c.file, "--data", c.dir)
	if err := c.up(); err != nil {
		t.Fatal(err)
	}
	c.waitRoute(t, topic, 2)
	deliver(bodies("new", 20))
}
