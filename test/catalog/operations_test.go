package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// levelOfCommands is the last feature level at which commands take the steps.
const levelOfCommands = state.LevelSafeguards - 1

// runAtLevel limits the feature level of the members that start from now on. 0 is no limit.
func (c *cluster) runAtLevel(level uint32) {
	c.Configure = func(o *broker.Options) {
		c.configureMember(o)
		o.FeatureLevelMax, o.Raft.Level = level, level
	}
}

// simulateOperations is simulateMinutes for any members and feature level, and is not short.
func simulateOperations(t *testing.T, sizes []int, level uint32, test func(c *cluster, op placement.Cluster)) {
	if race.Enabled || testing.Short() {
		t.Skip("it takes minutes of virtual time")
	}
	simulate(t, sizes, func(c *cluster) {
		c.Patience = 3 * time.Minute
		c.runAtLevel(level)
		c.start(c.groups...)
		test(c, c.operator("", "", nil))
	})
}

// awaitOperations waits until the status has the operations, given as "orders waiting, g1 running".
func (c *cluster) awaitOperations(want string) {
	c.t.Helper()
	var got string
	for end := time.Now().Add(c.Patience); time.Now().Before(end); c.run(500 * time.Millisecond) {
		var all []string
		for _, op := range c.groups[0].leader().broker.Status().Operations {
			all = append(all, op.Topic+op.Group+" "+op.State)
		}
		if got = strings.Join(all, ", "); got == want {
			c.run(time.Second) // for the other broker groups
			return
		}
	}
	c.t.Fatalf("the operations are %q, want %q", got, want)
}

// abandon runs a command, and ends it as soon as it reports text.
func (c *cluster) abandon(report *func(string), text string, command func(context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	*report = func(said string) {
		if strings.Contains(said, text) {
			cancel()
		}
	}
	c.refused(command(ctx), context.Canceled.Error())
}

func TestOperationsOutliveTheirCommandAndEveryLeader(t *testing.T) {
	simulateOperations(t, []int{3, 1, 1}, 0, func(c *cluster, op placement.Cluster) {
		g0, g1, g2 := c.groups[0], c.groups[1], c.groups[2]
		c.createTopic(op, orders, 1, true, "g1")
		c.createTopic(op, "clicks", 1, false, "g2")
		for g, topic := range map[*group]string{g1: orders, g2: "clicks"} {
			c.must(errors.Join(g.at().subscribe(reader, topic), g.at().send(topic)))
		}
		c.must(g0.at().putUser("root", "root password"))
		root := c.operator("root", "root password", nil)
		c.client = root.Client
		c.must(g0.at().set("authorizationEnabled=true"))
		failOver := func(want string) {
			c.t.Helper()
			c.awaitOperations(want)
			g0.leader().crash()
			c.run(3 * time.Second)
			c.start(g0)
		}

		c.interrupt(root, placement.Target{Groups: named("g0", "g1"), PerGroup: 2}, "has 1 messages to consume")
		r := newRetirer(root, "g2")
		c.abandon(&r.Report, "routes no longer offer", r.Run)
		failOver("g2 running, orders waiting")
		c.must(g1.at().commit(reader, orders, 0, 1))
		failOver("g2 running, orders running")
		c.refused(g1.at().send(orders), "is being resized")
		failOver("g2 running")
		c.wantQueues(orders, "2/2 2/2 -")
		c.must(g1.at().send(orders))
		c.run(10 * time.Second)
		c.refused(g2.at().send("clicks"), "is being retired")
		c.must(g2.at().commit(reader, "clicks", 0, 1))
		c.awaitOperations("")
		c.wantRetired(root, g2)
		c.wantQueues("clicks", "1/1 - 1/1")
	})
}

func TestTheWaitForProducersSurvivesFrequentFailOvers(t *testing.T) {
	simulateOperations(t, []int{1, 1, 1}, 0, func(c *cluster, op placement.Cluster) {
		g0 := c.groups[0]
		c.createTopic(op, orders, 1, true, "g1")
		r := newRetirer(op, "g2")
		c.abandon(&r.Report, "routes no longer offer", r.Run)
		c.interrupt(op, placement.Target{PerGroup: 2}, "the write queues are now")
		began := time.Now()
		for terms := 1; c.groups[1].at().send(orders) != nil; terms++ {
			if terms > 8 {
				c.t.Fatal("the resize does not end while no leader lasts for the whole wait")
			}
			g0.crash()
			c.start(g0)
			c.run(20 * time.Second)
		}
		if waited := time.Since(began); waited < placement.RouteDelay {
			c.t.Errorf("sends were accepted after %v", waited)
		}
		c.run(20 * time.Second) // less than the retirement would need if its wait began again
		c.wantRetired(op, c.groups[2])
	})
}

func TestTimeLimitsSurviveFrequentFailOvers(t *testing.T) {
	const patience, term = time.Minute, 20 * time.Second
	for name, begin := range map[string]func(c *cluster, op placement.Cluster) (isOver func(state, overdue string) bool){
		"resize": func(c *cluster, op placement.Cluster) func(string, string) bool {
			r := newResizer(op)
			r.Patience = patience
			c.abandon(&r.Report, "to consume", func(ctx context.Context) error { return resize(ctx, r, placement.Target{PerGroup: 2}) })
			return func(state, _ string) bool { return state == placement.Failed }
		},
		"retirement": func(c *cluster, op placement.Cluster) func(string, string) bool {
			r := newRetirer(op, "g1")
			r.Patience = patience
			c.abandon(&r.Report, "refuses sends", r.Run)
			return func(_, overdue string) bool { return overdue != "" }
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateOperations(t, []int{1, 1}, 0, func(c *cluster, op placement.Cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.createTopic(op, orders, 1, name == "resize", "g1")
				c.must(errors.Join(g1.at().subscribe(reader, orders), g1.at().send(orders)))
				isOver := begin(c, op)
				for began := time.Now(); ; c.start(g0) {
					c.run(term)
					progress, waited := c.progress(name), time.Since(began)
					if isOver(progress.Operation.State(), progress.Overdue) {
						if waited < patience {
							c.t.Errorf("the time was up after %v", waited)
						}
						return
					}
					if waited > 3*patience {
						c.t.Fatalf("after %v of short terms, the operation is %+v", waited, progress.Operation)
					}
					g0.crash()
				}
			})
		})
	}
}

// progress asks the catalog's leader about the resize of orders, or else the retirement of g1.
func (c *cluster) progress(kind string) (p placement.Progress) {
	code, subject := placement.CodeRetireProgress, placement.Subject{Group: "g1"}
	if kind == "resize" {
		code, subject = placement.CodeResizeProgress, placement.Subject{Topic: orders}
	}
	leader := admin.LeaderAt(c.client, c.groups[0].at().addr)
	c.must(leader.InvokeJSON(c.ctx, code, &protocol.TopicHeader{Topic: subject.Topic}, subject, &p))
	return p
}

func TestAResizeWithoutFaultsReportsNoFailedRequest(t *testing.T) {
	simulateOperations(t, []int{1, 1, 1}, 0, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 1, true, "g1", "g2")
		r := newResizer(op)
		r.Report = func(text string) {
			if strings.HasPrefix(text, placement.WaitingPrefix) && !strings.Contains(text, "producers get") {
				c.t.Errorf("the resize reports %q", text)
			}
		}
		c.must(resize(c.ctx, r, placement.Target{PerGroup: 2}))
		c.must(resize(c.ctx, r, placement.Target{PerGroup: 3}))
	})
}

func TestAnAbandonedResizeIsCancelledWhenItsTimeIsUp(t *testing.T) {
	simulateOperations(t, []int{1, 1}, 0, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 1, true)
		r := newResizer(op)
		r.Patience = 5 * time.Second
		c.abandon(&r.Report, "the write queues are now", func(ctx context.Context) error { return resize(ctx, r, placement.Target{Total: 4}) })
		c.groups[1].crash()
		c.awaitOperations("orders cancelling")
		c.groups[0].crash()
		c.start(c.groups...)
		c.awaitOperations("orders failed")
		c.wantQueues(orders, "2/1 2/1")
		c.must(c.groups[1].at().send(orders))
		c.refused(resize(c.ctx, r, placement.Target{}), "its last resize was cancelled: gave up after 5s")
	})
}

func TestACancelledOperationDoesNotReturn(t *testing.T) {
	simulateOperations(t, []int{1, 1}, 0, func(c *cluster, op placement.Cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		cancelled := func(found bool, err error) {
			c.t.Helper()
			c.must(err)
			if !found {
				c.t.Error("there was nothing to cancel")
			}
			g0.crash()
			c.start(g0, g1)
			c.run(3 * time.Second)
			if s := g1.leader().broker.Status(); s.Retirement != "" || len(g0.leader().broker.Status().Operations) > 0 {
				c.t.Fatalf("an operation goes on; g1 is %q", s.Retirement)
			}
		}
		c.createTopic(op, orders, 1, true, "g0")
		c.must(errors.Join(g0.at().subscribe(reader, orders), g0.at().send(orders)))
		c.interrupt(op, placement.Target{Total: 2}, "to consume")
		c.refused(resize(c.ctx, newResizer(op), placement.Target{Total: 3}), "is being resized to g0:2")
		cancelled(newResizer(op).Cancel(c.ctx))

		r := newRetirer(op, "g1")
		c.abandon(&r.Report, "routes no longer offer", r.Run)
		cancelled(r.Revert(c.ctx)) // as the command of release 0.7 does

		g1.crash()
		r.Force = true
		c.abandon(&r.Report, "no leader of g1", r.Run)
		late := []byte(`{"group":"g1","to":"retired","force":true,"operation":"replaced"}`)
		c.refused(g0.at().ask(placement.CodeSetState, nil, late), "was cancelled or changed")
		cancelled(r.Cancel(c.ctx))
	})
}

func TestAnUpgradeCompletesAResizeButNoRetirement(t *testing.T) {
	simulateOperations(t, []int{1, 1, 1}, levelOfCommands, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 1, true, "g0", "g1")
		c.interrupt(op, placement.Target{Total: 4}, "sends are refused")
		r := newRetirer(op, "g2")
		c.abandon(&r.Report, "routes no longer offer", r.Run)
		c.run(3 * time.Second)
		if records := c.groups[0].state().Catalog().Records("operation"); len(records) > 0 {
			c.t.Errorf("the catalog has %v before the upgrade", records[0])
		}
		c.runAtLevel(0)
		for _, g := range c.groups {
			g.crash()
			c.start(g)
		}
		c.awaitOperations("orders running")
		c.awaitOperations("")
		c.wantQueues(orders, "2/2 2/2 -")
		c.must(c.groups[1].at().send(orders))
		if got := c.groups[2].leader().broker.Status().Retirement; got != placement.Draining {
			c.t.Errorf("g2 is %q", got)
		}
	})
}

func TestAnOldCommandAndTheLeaderKeepTheOrderTogether(t *testing.T) {
	simulateOperations(t, []int{1, 1}, 0, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 2, true)
		load, r := c.startOrderedLoad(5*time.Second), newResizer(op)
		c.run(10 * time.Second)
		plan, err := r.Plan(c.ctx, placement.Target{Total: 7})
		c.must(err)
		c.must(r.Drive(c.ctx, plan))
		c.awaitOperations("")
		if load.finish() == 0 {
			c.t.Error("no key has moved")
		}
	})
}

func TestALostGroupBlocksOnlyItsOwnTopics(t *testing.T) {
	simulateOperations(t, []int{1, 1, 3}, 0, func(c *cluster, op placement.Cluster) {
		c.createTopic(op, orders, 1, true, "g0")
		c.createTopic(op, "clicks", 1, false, "g1")
		c.createTopic(op, "views", 1, false, "g1")
		c.createTopic(op, "shared", 1, true, "g0", "g2")
		c.groups[2].members[1].crash()
		c.groups[2].members[2].crash()
		c.run(20 * time.Second)

		shared := newResizer(op)
		shared.Topic = "shared"
		c.refused(resize(c.ctx, shared, placement.Target{Total: 4}), "no member of g2 is registered")
		_, err := op.Expand(c.ctx, "views", named("g0"))
		c.must(err)
		c.interrupt(op, placement.Target{Total: 2}, "sends are refused")
		c.must(retire(c.ctx, newRetirer(op, "g1")))
		c.awaitOperations("")
		c.wantQueues(orders, "2/2 - -")
		c.wantQueues("clicks", "1/1 1/1 -")

		r := newRetirer(op, "g2")
		r.Force = true
		c.must(retire(c.ctx, r))
		c.interrupt(op, placement.Target{Total: 3}, "sends are refused")
		c.must(c.groups[0].at().deleteTopic(orders, true))
		c.awaitOperations("orders failed")
	})
}

func TestABadIntentIsRefused(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.start(c.groups...)
		to, topic := c.groups[0].at(), fields{"topic", orders}
		for body, says := range map[string]string{
			`[`:                                "does not decode",
			`{"to":{"g0":1}}`:                  "needs an id",
			`{"id":"1","patience_ns":-1}`:      "not negative",
			`{"id":"1","group":"g1"}`:          "0 write queues in all", // the permission for a topic retires nothing
			`{"id":"1","to":{"g0":2,"g1":-1}}`: "allowed are 0 to",
			`{"id":"1","to":{"g7":1}}`:         "g7 does not follow",
			strings.Repeat(" ", 70_000) + `{}`: "at most 65536",
		} {
			c.refused(to.ask(placement.CodeResize, topic, []byte(body)), says)
		}
		for group, says := range map[string]string{"g0": "holds the cluster catalog", "g7": "has no broker group g7", "": "needs an id"} {
			c.refused(to.ask(placement.CodeRetire, nil, fmt.Appendf(nil, `{"id":"1","group":%q}`, group)), says)
		}
		c.refused(to.ask(placement.CodeRetire, nil, []byte(`{"id":"1","group":"g7","cancel":true}`)), "has no broker group g7")
		c.refused(c.groups[1].at().ask(placement.CodeResizeProgress, topic, []byte(`{}`)), "does not hold the cluster catalog")
	})
}

func TestAResentDeadLetterStaysWhereItsTopicIsRead(t *testing.T) {
	simulate(t, []int{1, 1, 1}, func(c *cluster) {
		c.start(c.groups...)
		op, g2 := c.operator("", "", nil), c.groups[2]
		c.createTopic(op, orders, 1, false, "g2")
		c.createTopic(op, "moved", 1, false, "g1")
		for _, origin := range []string{orders, orders, orders, "moved", "deleted"} {
			header := append(sendHeader("%RETRY%"+reader, 0, "RETRY_TOPIC\x01"+origin+"\x02"), "reconsumeTimes", "99")
			c.must(g2.at().ask(protocol.CodeSendMessage, header, []byte("poison")))
		}
		for _, change := range []string{`"to":"draining"`, `"from":"draining","to":"closed"`} {
			c.must(g2.at().ask(placement.CodeSetState, nil, []byte(`{"group":"g2",`+change+`}`)))
		}
		resender := deadletter.Resender{Reader: deadletter.Reader{Client: op.Client, Group: reader, Timeout: 5 * time.Second}}
		c.must(resender.Run(c.ctx, func(*deadletter.Letter) error { return nil }))
		for i, want := range []int{0, 1, 4} {
			if got := max(c.groups[i].messages("%RETRY%"+reader), 0); got != want {
				c.t.Errorf("g%d has %d resent dead letters, want %d", i, got, want)
			}
		}
	})
}
