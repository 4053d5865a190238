package broker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func popBy(filter string, more ...any) protocol.Fields {
	return popFields("g", "T", append(more, "expType", typeOfFilter(filter), "exp", filter)...)
}

// routed runs a test with an unordered and an ordered consumer group g, in which the filters are in force.
func routed(t *testing.T, grace string, filters []string, test func(t *testing.T, g *testGroup, leader int, ordered bool)) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprint("ordered=", ordered), func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				config := protocol.DefaultSubscriptionGroupConfig("g")
				config.ConsumeMessageOrderly, config.Attributes = ordered, map[string]string{topicattr.AttributeFilterGrace: grace}
				g.send(leader, "T", 0, "", "for nobody", protocol.Success)
				if resp := g.administer(leader, protocol.CodeUpdateAndCreateSubscriptionGroup, nil, config.Encode()...); resp.Code != protocol.Success {
					t.Fatal(resp.Remark)
				}
				for _, f := range filters {
					g.wantPopped(f, g.pop(leader, popBy(f)), "")
				}
				test(t, g, leader, ordered)
			})
		})
	}
}

func tagAndKey(tag, key string) string {
	return "TAGS\x01" + tag + "\x02" + message.PropertyShardingKey + "\x01" + key + "\x02"
}

func TestAFilterStaysInForceForItsGracePeriod(t *testing.T) {
	const canary, stable = "TAGS = 'canary'", "stable"
	routed(t, "20s", []string{canary, stable}, func(t *testing.T, g *testGroup, leader int, ordered bool) {
		take := func(got []popped, want string) {
			t.Helper()
			g.wantPopped("popped", got, want)
			for _, p := range got {
				g.ack(leader, "g", "T", p, protocol.Success)
			}
		}
		first, second := g.popLater(leader, popBy(stable)), g.popLater(leader, popBy(canary))
		g.send(leader, "T", 0, tagAndKey("canary", "k"), "c1", protocol.Success)
		g.send(leader, "T", 0, tagAndKey("stable", "k"), "s1", protocol.Success)
		take(<-second, "c1/0")
		take(<-first, "s1/0")

		g.send(leader, "T", 0, tagAndKey("canary", "k"), "c2", protocol.Success)
		leader = g.replaceLeader(leader)
		take(g.pop(leader, popBy(stable, "pollTime", 2000)), "")
		for filter, want := range map[string]string{stable: "false", canary: "true"} {
			if got, _ := g.call(leader, protocol.CodeNotification, popBy(filter), nil).Ext.Get("hasMsg"); got != want {
				t.Errorf("notification for %s: %s", filter, got)
			}
		}
		take(g.pop(leader, popBy(canary)), "c2/0")

		instance(g, "idle").declare("CLUSTERING", stable, 1, leader) // heartbeats keep a filter in force too
		g.send(leader, "T", 0, tagAndKey("canary", "k"), "c3", protocol.Success)
		g.send(leader, "T", 0, tagAndKey("stable", "k"), "s2", protocol.Success)
		early, late := "s2/0", ""
		if ordered {
			early, late = late, early
		}
		take(g.pop(leader, popBy(stable)), early)
		g.pass(23 * time.Second)
		if got := fmt.Sprint(g.instances(leader).Filters); got != "[{T stable [idle]}]" {
			t.Errorf("in force: %s", got)
		}
		take(g.pop(leader, popBy(stable)), late)
		g.pass(time.Second)
		g.wantOffset(leader, 6)
	})
}

// Instances with overlapping filters pop at once and drop some messages, while the leader changes.
func TestRoutedMessagesReachAMatchingInstanceInOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("sends thousands of messages")
	}
	filters, matches := []string{"a", "a || b", "TAGS = 'c'"}, [][]string{{"a"}, {"a", "b"}, {"c"}}
	routed(t, "1h", filters, func(t *testing.T, g *testGroup, leader int, ordered bool) {
		random, open, left := rand.New(rand.NewPCG(1, 2)), map[string][]string{}, 0
		const count = 1300
		for i := range count {
			tag, key := []string{"a", "b", "c", "nobody"}[random.IntN(4)], fmt.Sprint(random.IntN(60))
			g.send(leader, "T", 0, tagAndKey(tag, key), fmt.Sprint(i), protocol.Success)
			if tag != "nobody" {
				open[key], left = append(open[key], fmt.Sprint(i)), left+1
			}
		}
		for round := 0; left > 0; round++ {
			if round == 300 {
				t.Fatalf("%d messages were not delivered: %v", left, open)
			} else if round == 5 {
				leader = g.replaceLeader(leader)
			}
			batches := make([][]popped, len(filters))
			var polls sync.WaitGroup
			for i, f := range filters {
				polls.Go(func() { batches[i] = g.pop(leader, popBy(f, "pollTime", 300, "invisibleTime", 2000)) })
			}
			polls.Wait()
			for i, batch := range batches {
				if round%4 == 3 && i == round%3 {
					continue
				}
				for _, p := range batch {
					tag, _ := message.Property(p.Properties, message.PropertyTags)
					key, _ := message.Property(p.Properties, message.PropertyShardingKey)
					at := slices.Index(open[key], string(p.Body))
					if !slices.Contains(matches[i], tag) || at < 0 || (ordered && at > 0) {
						t.Fatalf("%s got %s with tag %s; open in its message group: %v", filters[i], p, tag, open[key])
					}
					open[key], left = slices.Delete(open[key], at, at+1), left-1
					g.ack(leader, "g", "T", p, protocol.Success)
				}
			}
		}
		g.pop(leader, popBy("a", "pollTime", 1000))
		g.wantOffset(leader, count+1)
	})
}
