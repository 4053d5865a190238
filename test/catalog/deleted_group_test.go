package catalog

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// use gives a consumer group, which is created on first use, an offset, a retry topic and a dead letter.
func (g *group) use(consumers string) {
	g.c.t.Helper()
	dead := protocol.SendMessageHeader{ProducerGroup: "CLIENT_INNER_PRODUCER", Topic: message.RetryTopic(consumers), ReconsumeTimes: 17, MaxReconsumeTimes: 16}
	to := g.at()
	to.cl = g.c.newClient("", "")
	defer to.cl.Close()
	g.c.must(errors.Join(to.subscribe(consumers, orders), to.commit(consumers, orders, 0, 1), to.ask(protocol.CodeSendMessage, &dead, []byte("poison"))))
}

// leftOf says what a broker group has of a consumer group.
func (g *group) leftOf(consumers string) string {
	var parts []string
	s := g.state()
	for _, part := range []struct {
		name string
		has  bool
	}{
		{"settings", s.Group(consumers) != nil}, {"offsets", len(s.ConsumerOffsets(consumers)) > 0},
		{"retries", s.Topic(message.RetryTopic(consumers)) != nil}, {"dead-letters", g.messages(message.DLQTopic(consumers)) > 0},
	} {
		if part.has {
			parts = append(parts, part.name)
		}
	}
	return strings.Join(parts, " ")
}

func TestAMissedDeletionOfAConsumerGroupFinishesByItself(t *testing.T) {
	const everything = "settings offsets retries dead-letters"
	cases := map[string]struct {
		keep          admin.Keep
		before, after func(c *cluster, name string) // the deletion
		want          string
	}{
		"first-use": {},
		"declared":  {before: func(c *cluster, name string) { c.must(c.groups[0].at().putGroup(name, 16)) }},
		"recreated": {after: func(c *cluster, name string) { c.must(c.groups[0].at().putGroup(name, 3)) }, want: "settings"},
		"offsets":   {keep: admin.Keep{Offsets: true}, want: "offsets"},
		"elsewhere": {keep: admin.Keep{Elsewhere: true}, want: everything},
	}
	for outage, begin := range map[string]func(c *cluster) (end func()){
		"down":    func(c *cluster) func() { c.groups[1].crash(); return func() { c.start(c.groups[1]) } },
		"cut off": func(c *cluster) func() { c.groups[1].cutFrom(c.groups[0]); return c.net.HealAll },
	} {
		t.Run(outage, func(t *testing.T) {
			simulate(t, []int{1, 1}, func(c *cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.start(g0, g1)
				c.must(errors.Join(g1.at().putTopic(orders, 0), g1.at().send(orders)))
				for name, tt := range cases {
					if tt.before != nil {
						tt.before(c, name)
					}
					g1.use(name)
				}
				g1.use("used")
				c.run(30 * time.Second) // the consumers are known to have left
				c.converge()
				end := begin(c)
				leader := admin.LeaderAt(c.client, g0.at().addr)
				for name, tt := range cases {
					c.must(admin.DeleteGroup(name, tt.keep)(c.ctx, leader))
					if tt.after != nil {
						tt.after(c, name)
					}
				}
				c.must(admin.DeleteGroup("used", admin.Keep{})(c.ctx, leader))
				c.run(2 * time.Second)
				wantUsed := ""
				if outage == "cut off" {
					g1.use("used")
					wantUsed = everything
				}
				end()
				c.converge()
				for name, tt := range cases {
					if got := g1.leftOf(name); got != tt.want {
						c.t.Errorf("%s: the broker group has %q, want %q", name, got, tt.want)
					}
				}
				if got := g1.leftOf("used"); got != wantUsed {
					c.t.Errorf("used: the broker group has %q, want %q", got, wantUsed)
				}
			})
		})
	}
}

// g1 misses the deletion, and g2 has it. Then the catalog begins a new epoch.
func TestAMissedDeletionOfAConsumerGroupOutlivesTheCatalog(t *testing.T) {
	moveTo := func(i int) func(*cluster) {
		return func(c *cluster) {
			c.groups[0], c.groups[i] = c.groups[i], c.groups[0]
			c.Groups = []*simcluster.Group{c.groups[0].Group, c.groups[1].Group, c.groups[2].Group}
		}
	}
	for name, change := range map[string]func(*cluster){
		"moved to the broker group that missed it": moveTo(1),
		"moved to another broker group":            moveTo(2),
		"recovered":                                func(c *cluster) { c.groups[0].recover() },
		"wiped":                                    func(c *cluster) { c.groups[0].wipe() },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, []int{1, 1, 1}, func(c *cluster) {
				g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
				c.start(g0, g1, g2)
				c.must(errors.Join(g1.at().putTopic(orders, 0), g1.at().send(orders)))
				g1.use(reader)
				g1.use("recreated")
				c.run(30 * time.Second)
				g1.crash()
				c.run(time.Second)
				for _, consumers := range []string{reader, "recreated"} {
					c.must(admin.DeleteGroup(consumers, admin.Keep{})(c.ctx, admin.LeaderAt(c.client, g0.at().addr)))
				}
				c.must(g0.at().putGroup("recreated", 3))
				c.run(2 * time.Second)
				g0.crash()
				g2.crash()
				change(c)
				c.start(c.groups...)
				c.converge()
				if deleted, recreated := g1.leftOf(reader), g1.leftOf("recreated"); deleted != "" || recreated != "settings" {
					c.t.Errorf("the broker group has %q of the deleted consumer group, and %q of the new one", deleted, recreated)
				}
			})
		})
	}
}

// A restore may be meant to bring the consumer group back, whichever broker group holds the catalog.
func TestARestoreKeepsWhatADeletionOfAConsumerGroupTookAway(t *testing.T) {
	for restored := range 2 {
		simulate(t, []int{1, 1}, func(c *cluster) {
			g := c.groups[restored]
			c.start(c.groups...)
			c.must(errors.Join(g.at().putTopic(orders, 0), g.at().send(orders)))
			g.use(reader)
			c.run(30 * time.Second)
			backup := g.Backup()
			c.must(admin.EachLeader(c.ctx, c.leaders(), admin.Policy{}, admin.DeleteGroup(reader, admin.Keep{})).Err())
			c.converge()
			g.restore(backup, false)
			c.start(g)
			c.converge()
			if got := g.leftOf(reader); !strings.HasSuffix(got, "offsets retries dead-letters") {
				c.t.Errorf("%s has %q", g.name, got)
			}
		})
	}
}

// A consumer that stays connected leaves no time of use, and the leader that knew of it may be gone.
func TestAMissedDeletionSparesAConsumerThatOutlivedIt(t *testing.T) {
	for outage, want := range map[string]string{"cut off": "settings offsets", "down": ""} {
		t.Run(outage, func(t *testing.T) {
			simulate(t, []int{1, 1}, func(c *cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.start(g0, g1)
				to := g1.at()
				c.must(errors.Join(to.putTopic(orders, 0), to.send(orders), to.send(orders), to.subscribe(reader, orders), to.commit(reader, orders, 0, 1)))
				c.converge()
				c.run(2 * time.Second)
				g1.cutFrom(g0)
				if outage == "down" {
					g1.crash()
				}
				c.run(time.Second)
				c.must(admin.DeleteGroup(reader, admin.Keep{})(c.ctx, admin.LeaderAt(c.client, g0.at().addr)))
				c.run(2 * time.Second)
				if outage == "cut off" {
					c.must(errors.Join(to.send(orders), to.commit(reader, orders, 0, 2)))
					c.run(time.Second)
					g1.crash()
				}
				c.net.HealAll()
				c.start(g1)
				c.converge()
				if got := strings.TrimSuffix(g1.leftOf(reader), " retries"); got != want {
					c.t.Errorf("the broker group has %q, want %q", got, want)
				}
			})
		})
	}
}
