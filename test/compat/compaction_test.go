package compat

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

var withCompaction = flag.Bool("compaction", false, "run TestCompactedTopic")

// TestCompactedTopic has the stock Go client read a compacted topic from its beginning after retention has passed: on
// two broker groups with authentication, after a leader was killed, and from a member that was replaced by a snapshot.
func TestCompactedTopic(t *testing.T) {
	if !*withCompaction {
		t.Skip("needs -compaction")
	}
	c := newOwnCluster(t, clusterOptions{sharedGroups: 1, credentials: true,
		store: "commitlog_file_size = \"1MiB\"\nretention = \"8s\"\ndelete_within_hour = true"})
	topic := unique(t, "topic")
	eventually(t, settle, func() error { // refused until a new cluster has raised its feature level
		_, err := c.run(t.Context(), "topic", "create", topic, "--queues", "2", "--compacted")
		return err
	})
	p := c.newProducer(t, producer.WithQueueSelector(producer.NewHashQueueSelector()))
	if _, err := p.SendSync(t.Context(), primitive.NewMessage(topic, []byte("no key"))); err == nil || !strings.Contains(err.Error(), "key is missing") {
		t.Errorf("a send without a key: %v", err)
	}
	last := map[string]string{}
	write := func(keys, versions int) {
		for n := range keys * versions {
			key := fmt.Sprint("key", n%keys)
			last[key] = fmt.Sprintf("%s of %d keys, version %d", key, keys, n/keys)
			eventually(t, catchUp, func() error {
				_, err := p.SendSync(t.Context(), primitive.NewMessage(topic, []byte(last[key])).WithKeys([]string{key}).WithShardingKey(key))
				return err
			})
		}
	}
	read := func(when string) {
		eventually(t, catchUp, func() error {
			out, err := c.run(t.Context(), "topic", "describe", topic, "-o", "json")
			var queues []struct {
				Messages  int
				Compacted bool
			}
			if err != nil || json.Unmarshal([]byte(out), &queues) != nil {
				return fmt.Errorf("%s: %v", out, err)
			}
			total := 0
			for _, q := range queues {
				total += q.Messages
			}
			if len(queues) != 4 || !queues[0].Compacted || total != len(last) {
				return fmt.Errorf("%s, for %d keys: %s", when, len(last), out)
			}
			return nil
		})
		s := &sink{}
		push := c.startConsumer(t, unique(t, "g"), topic, "*", s, fromFirst())
		s.waitBodies(t, catchUp, slices.Collect(maps.Values(last)))
		push.Shutdown()
		t.Logf("%s: the consumer got exactly the last values of %d keys", when, len(last))
	}
	write(100, 5)
	read("after retention")

	killed := c.node(0)
	write(40, 2)
	c.kill(killed)
	write(20, 2)
	// A leader may keep its log for the missing member, so older values may still be there.
	replay := &sink{}
	push := c.startConsumer(t, unique(t, "g"), topic, "*", replay, fromFirst())
	eventually(t, catchUp, func() error {
		got, deliveries := map[string]string{}, replay.deliveries()
		slices.SortFunc(deliveries, func(a, b delivery) int { return cmp.Compare(a.queueOffset, b.queueOffset) })
		for _, d := range deliveries {
			got[strings.Fields(d.body)[0]] = d.body
		}
		if !maps.Equal(got, last) {
			return fmt.Errorf("after the leader was killed, the consumer has %v", got)
		}
		return nil
	})
	push.Shutdown()
	t.Log("after the leader was killed: the consumer got the last value of every key")

	c.raftmq("raft", "rejoin", killed.ID, "--dir", c.dir, "--timeout", catchUp.String())
	for _, group := range []string{"RaftNode00", "RaftNode01"} {
		eventually(t, catchUp, func() error {
			_, err := runRaftmqAs(t.Context(), c.operator, "raft", "transfer-leader", "--to", killed.ID, "--group", group, "--dir", c.dir)
			return err
		})
	}
	read("from the replaced member")
	if n := c.delivered(killed); n == 0 {
		t.Error("the replaced member has delivered nothing")
	}
	produce := []string{"topic", "produce", topic, "--key", "tool", "-m", "by raftmq topic produce", "--count", "5"}
	if _, err := c.run(t.Context(), produce...); err == nil {
		t.Error("the command has chosen a queue, although the Go client maps keys in its own way")
	}
	c.mustRun(t, append(produce, "--broker", "RaftNode00", "--queue", "1")...)
	last["tool"] = "by raftmq topic produce"
	read("after sends by the command")
}
