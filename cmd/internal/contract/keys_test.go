package contract

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/test/simcluster"
)

// wantOneQueue checks that a topic has n messages, all in one queue.
func (c cluster) wantOneQueue(topic string, n int) {
	c.T.Helper()
	c.Pass(time.Second)
	var counts []int
	for _, g := range c.Groups {
		for t, queue := g.State().Topic(topic), int32(0); t != nil && queue < t.Queues(); queue++ {
			if r := g.State().Range(consumequeue.Key{Topic: t.ID, Queue: queue}); r.Max > r.Min {
				counts = append(counts, int(r.Max-r.Min))
			}
		}
	}
	if len(counts) != 1 || counts[0] != n {
		c.T.Errorf("the queues of topic %s have %v messages, want one with %d", topic, counts, n)
	}
}

func TestFrontsSendAKeyToOneQueue(t *testing.T) {
	simulate(t, simcluster.Shared(3, 3), func(c cluster) {
		for topic, flags := range map[string]string{"ordered": "--ordered", "fifo": "--type FIFO --groups 3", "table": "--compacted"} {
			c.must("topic create " + topic + " " + flags)
			c.Pass(time.Second)
			c.must("topic produce " + topic + " --key k -m x")
			c.must("mqadmin sendMessage -t " + topic + " -k k -p x")
			for _, g := range c.Groups {
				if err := c.request(step{route: fmt.Sprintf(`POST /groups/%s/topics/%s/messages {"body":"x","keys":"k"}`, g.Name, topic)}); err != nil {
					c.Refused(err, "belongs in")
				}
			}
			c.wantOneQueue(topic, 3)
		}
	})
}

// The key "a" belongs in g1 if each broker group has one queue.
func TestProduceKeepsAKeyInItsQueueDuringOutages(t *testing.T) {
	for name, s := range map[string]struct {
		flags string
		fault func(cluster)
	}{
		"its broker group":     {"--ordered --groups g1", func(c cluster) { c.Groups[1].Crash() }},
		"another broker group": {"--compacted --ordered=false --queues 1", func(c cluster) { c.Groups[0].Crash() }},
		"the NameServer":       {"--ordered", func(c cluster) { c.StopNameServer(c.NameServers[0]) }},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, simcluster.Separate(1, 1, 1), func(c cluster) {
				c.must("topic create orders " + s.flags)
				in, lines := io.Pipe()
				result := make(chan error, 1)
				go func() {
					_, err := c.runWithInput("topic produce orders --key a --timeout 30s", in)
					result <- err
				}()
				fmt.Fprintln(lines, "x")
				c.Pass(time.Second)
				s.fault(c)
				c.Pass(3 * time.Minute)
				fmt.Fprint(lines, strings.Repeat("x\n", 4))
				lines.Close()
				c.Pass(2 * time.Second)
				if name != "the NameServer" {
					c.Start()
				}
				c.Must(<-result)
				c.wantOneQueue("orders", 5)
			})
		})
	}
}

// Each instance of an application may create its topic when it starts.
func TestTwoToolsCreateATopicAtOnce(t *testing.T) {
	simulate(t, simcluster.Separate(1, 1, 1), func(c cluster) {
		for i, format := range []string{
			"topic create t%d-%d --groups g1,g2 --retention 1h",
			"mqadmin updateTopic -c Sim -t t%d-%d -a +cleanup.policy=COMPACTION",
		} {
			for lag := range 12 {
				var tools sync.WaitGroup
				for tool := range 2 {
					tools.Go(func() {
						<-time.After(time.Duration(tool*lag*lag) * time.Millisecond / 2)
						if _, err := c.run(fmt.Sprintf(format, i, lag)); err != nil {
							c.T.Errorf(format+": %v", i, lag, err)
						}
					})
				}
				tools.Wait()
				c.Pass(time.Second)
				for _, g := range c.Groups[1:] {
					if t := g.State().Topic(fmt.Sprintf("t%d-%d", i, lag)); t == nil || t.ReadQueues != 8 || t.WriteQueues != 8 {
						c.T.Errorf("%s has %+v", g.Name, t)
					}
				}
			}
		}
	})
}
