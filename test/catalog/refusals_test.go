package catalog

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/message"
)

func (c *cluster) createCompacted(op placement.Cluster, name string, queues int32, groups ...string) error {
	_, err := op.Create(c.ctx, client.TopicChange{Name: name, ReadQueues: &queues, WriteQueues: &queues,
		Attributes: "+cleanup.policy=COMPACTION"}, named(groups...), true)
	return err
}

// raftmq topic resize asks for confirmation between Plan and Run.
func TestPlanRefusesTopicsThatCannotBeResized(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		c.start(c.groups...)
		op, g0 := c.operator("", "", nil), c.groups[0]
		c.must(g0.putStatic(1, 2, 0, 1))
		c.must(c.createCompacted(op, "prices", 2, "g0"))
		c.must(g0.at().putGroup(reader, 1))
		for topic, want := range map[string]string{
			orders:                       "is static",
			"prices":                     "is compacted",
			message.RetryPrefix + reader: "the brokers manage the queues",
			message.AutoCreateKey:        "the brokers manage the queues",
			clusterName:                  "the brokers manage the queues",
			g0.name:                      "the brokers manage the queues",
		} {
			r := newResizer(op)
			r.Topic = topic
			for _, target := range []placement.Target{{Total: 5}, {}} {
				if _, err := r.Plan(c.ctx, target); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("topic %s, target %+v: got %v, want an error with %q", topic, target, err, want)
				}
			}
		}
	})
}

func TestRefusalsAdviseAResizeOnlyIfItWouldHelp(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.start(c.groups...)
		op, g0, g1, g2 := c.operator("", "", nil), c.groups[0], c.groups[1], c.groups[2]
		create := func(topic string, ordered bool, groups ...string) error {
			_, err := op.Create(c.ctx, client.TopicChange{Name: topic}, named(groups...), ordered)
			return err
		}
		deadLetters := message.DLQTopic(reader)
		c.must(c.createCompacted(op, "prices", 2, "g0", "g1"))
		c.must(g0.at().sendTo("prices", 1, "KEYS\x01k\x02"))
		c.createTopic(op, "payments", 2, true, "g0", "g1")
		c.createTopic(op, deadLetters, 1, false, "g0", "g1")
		c.must(g0.putStatic(1, 2, 0))
		c.must(g1.putStatic(1, 2, 1))
		c.must(g0.updateAsJava(2, 2, 6, "+message.type=FIFO"))

		for _, tt := range []struct {
			name string
			err  error
			want string
		}{
			{"more queues for a compacted topic", c.createCompacted(op, "prices", 4, "g0", "g1"), "copy it to a new topic"},
			{"fewer queues for a compacted topic", c.createCompacted(op, "prices", 1, "g0", "g1"), "copy it to a new topic"},
			{"fewer broker groups for a compacted topic", c.createCompacted(op, "prices", 2, "g0"), "copy it to a new topic"},
			{"more broker groups for a compacted topic", c.createCompacted(op, "prices", 2, "g0", "g1", "g2"), "copy it to a new topic"},
			{"other queues for a compacted topic, sent to a broker", g1.at().putTopic("prices", 0), "copy it to a new topic"},
			{"a compacted topic, sent to another broker group", g2.at().putTopic("prices", 0), "is compacted"},
			{"compaction and more queues for a fixed layout", c.createCompacted(op, "payments", 4, "g0", "g1"), "only a new topic can be compacted"},
			{"compaction and more broker groups for a fixed layout", c.createCompacted(op, "payments", 2), "only a new topic can be compacted"},
			{"a fixed layout for a static topic", create(orders, true, "g0", "g1"), "is static"},
			{"fewer broker groups for a static topic", create(orders, false, "g0"), "is static"},
			{"more broker groups for a static FIFO topic", create(orders, false), "is static"},
			{"a fixed layout for a dead-letter topic", create(deadLetters, true, "g0", "g1"), "the brokers manage the queues"},
			{"fewer broker groups for a dead-letter topic", create(deadLetters, false, "g0"), "the brokers manage the queues"},
		} {
			if tt.err == nil || !strings.Contains(tt.err.Error(), tt.want) || strings.Contains(tt.err.Error(), "resize") {
				t.Errorf("%s: got %v, want an error with %q that advises no resize", tt.name, tt.err, tt.want)
			}
		}
		c.wantQueues("prices", "2/2 2/2 -")
		c.wantQueues("payments", "2/2 2/2 -")
	})
}
