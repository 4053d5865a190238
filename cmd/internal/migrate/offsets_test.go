package migrate

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func startOne(t *testing.T) *cluster {
	t.Helper()
	if testing.Short() {
		t.Skip("starts servers")
	}
	return start(t)
}

func startTwo(t *testing.T) (old, new *cluster) {
	t.Helper()
	return startOne(t), startOne(t)
}

// in is the cluster for a subtest.
func (c *cluster) in(t *testing.T) *cluster { return &cluster{t, c.namesrv, c.Client} }

// create makes a topic with one queue on each broker group, and consumer groups.
func (c *cluster) create(topic string, groups ...string) {
	c.t.Helper()
	if err := c.Admin().CreateTopic(c.t.Context(), "", client.TopicSpec{Name: topic, ReadQueues: 1}); err != nil {
		c.t.Fatal(err)
	}
	for _, group := range groups {
		if err := c.Admin().CreateGroup(c.t.Context(), "", protocol.DefaultSubscriptionGroupConfig(group)); err != nil {
			c.t.Fatal(err)
		}
	}
}

// has checks what a group would get if it started now. A group without an offset would start at the end.
func (c *cluster) has(group, topic string, want ...string) {
	c.t.Helper()
	if _, found, err := c.CommittedOffset(c.t.Context(), group, c.queue(topic)); err != nil || !found {
		c.t.Errorf("%s has no offset: %v", group, err)
	}
	if got := bodies(c.unread(group, topic)); !slices.Equal(got, want) {
		c.t.Errorf("%s has %q to read, want %q", group, got, want)
	}
}

// once runs a new mirror until it has copied everything.
func once(t *testing.T, from, to *client.Client, topics ...string) *Report {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	m := NewMirror(from, to, Options{Once: true, Topics: topics})
	m.census.settle = 0
	r, err := m.Run(ctx)
	if err != nil || !r.complete {
		t.Fatalf("%+v, %v", r, err)
	}
	return r
}

// keepRunning runs a mirror until the test ends.
func keepRunning(t *testing.T, from, to *client.Client, topics ...string) {
	var running sync.WaitGroup
	running.Go(func() {
		if _, err := NewMirror(from, to, Options{Topics: topics}).Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(running.Wait)
}

func TestOffsets(t *testing.T) {
	allOld, allNew := startTwo(t)
	tests := map[string]func(t *testing.T, old, new *cluster, topic string, run func()){
		"EarlyMessages": func(t *testing.T, old, new *cluster, topic string, run func()) {
			new.create(topic)
			new.send(topic, "early")
			run()
			new.has("a", topic, "early", "3", "4")
			old.reads("a", topic, 4)
			old.reads("b", topic, 4) // a group that comes later
			run()
			new.has("a", topic, "early", "3", "4")
			new.has("b", topic, "early", "3", "4")
		},
		"ResetAmongTheCopies": func(t *testing.T, old, new *cluster, topic string, run func()) {
			run()
			for _, to := range []offset.Queue{4, 3, 2, 4, 2} {
				old.reads("a", topic, to)
				run()
				new.has("a", topic, bodies(old.unread("a", topic))...)
			}
		},
		"ResetToBeforeTheCopies": func(t *testing.T, old, new *cluster, topic string, run func()) {
			old.reads("b", topic, 4)
			run()
			old.reads("a", topic, 4)
			run()
			old.reads("a", topic, 1)
			run()
			run()
			new.has("a", topic, "2", "3", "4")
			new.has("b", topic)
		},
		"ResetWithholdsTheSign": func(t *testing.T, old, new *cluster, topic string, run func()) {
			run()
			old.reads("a", topic, 4)
			run()
			for _, to := range []offset.Queue{3, 0} {
				old.reads("a", topic, to)
				if r := dryRun(t, old.Client, new.Client, Options{Topics: []string{topic}}); givesSign(r) {
					t.Errorf("the reset to %d is not followed yet: %s", to, r.line())
				}
				run()
				if r := dryRun(t, old.Client, new.Client, Options{Topics: []string{topic}}); !givesSign(r) {
					t.Errorf("the reset to %d was followed: %s", to, r.line())
				}
			}
		},
		"ConsumptionIsNoReset": func(t *testing.T, old, new *cluster, topic string, run func()) {
			run()
			new.reads("a", topic, 2)
			run()
			new.has("a", topic)
		},
		"ResetOfRunningConsumers": func(t *testing.T, old, new *cluster, topic string, run func()) {
			old.create(topic, "live")
			old.reads("live", topic, 4)
			run()
			got := make(chan string, 10)
			new.send(topic, "direct")
			new.consume("live", topic, func(_ context.Context, m *message.Message) { got <- string(m.Body) })
			<-got
			old.reads("live", topic, 3)
			run()
			harness.Eventually(t, "the consumer gets 4 again", func() bool { return len(got) > 0 && <-got == "4" })
		},
		"ResetsWhileTheMirrorRuns": func(t *testing.T, old, new *cluster, topic string, _ func()) {
			keepRunning(t, old.Client, new.Client, topic)
			harness.Eventually(t, "the copy", func() bool {
				_, err := new.Route(t.Context(), topic)
				return err == nil && len(new.unread("a", topic)) == 2
			})
			for _, to := range []offset.Queue{4, 3, 4, 0, 1} {
				if err := old.Admin().MoveGroupTo(t.Context(), "a", old.queue(topic), to); err != nil {
					t.Fatal(err)
				}
				harness.Eventually(t, fmt.Sprint("the reset to ", to), func() bool {
					return slices.Equal(bodies(new.unread("a", topic)), bodies(old.unread("a", topic)))
				})
			}
		},
		"SecondMove": func(t *testing.T, old, new *cluster, topic string, run func()) {
			old.reads("b", topic, 2)
			run()
			new.send(topic, "direct")
			new.reads("a", topic, 3) // b goes back without it
			old.send(topic, "5", "6")
			old.reads("a", topic, 5)
			old.reads("b", topic, 5)
			run()
			run()
			new.has("a", topic, "6")
			new.has("b", topic, "direct", "5", "6")

			old.reads("a", topic, 3)
			run()
			new.has("a", topic, "4", "direct", "5", "6")
		},
		"ChangesInTheNewCluster": changesInTheNewCluster,
		"RandomHistory":          randomHistory,
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) { // they share the clusters and the consumer groups
		t.Run(name, func(t *testing.T) {
			old, new := allOld.in(t), allNew.in(t)
			old.create(name, "a", "b")
			old.send(name, "1", "2", "3", "4")
			old.reads("a", name, 2)
			tests[name](t, old, new, name, func() { once(t, old.Client, new.Client, name) })
		})
	}
}

// changesInTheNewCluster takes the steps of one running mirror, without its pauses.
func changesInTheNewCluster(t *testing.T, old, new *cluster, topic string, _ func()) {
	m := NewMirror(old.Client, new.Client, Options{Topics: []string{topic}})
	var copiers sync.WaitGroup
	t.Cleanup(copiers.Wait)
	settles := func(want ...string) {
		t.Helper()
		harness.Eventually(t, fmt.Sprint("a has to read ", want), func() bool {
			brokers, err := m.start(t.Context(), nil)
			harness.Must(t, err)
			m.launch(t.Context(), &copiers, brokers)
			return m.reached() && m.catchUp(t.Context(), brokers) == nil && slices.Equal(bodies(new.unread("a", topic)), want)
		})
		new.has("a", topic, want...)
	}
	settles("3", "4")
	old.reads("a", topic, 3)
	settles("4")

	new.run("group delete a --yes")
	settles("4")

	new.send(topic, "direct")
	old.send(topic, "5", "6")
	old.reads("a", topic, 5)
	settles("direct", "5", "6")
	new.reads("a", topic, 3)
	settles("6")

	new.run("topic delete " + topic + " --yes")
	old.send(topic, "7")
	harness.Eventually(t, "the copy is refused", func() bool { return m.copier(old.queue(topic)).state().trouble != nil })
	settles("6", "7")
}

var seed = flag.Uint64("seed", 1, "seed of TestOffsets/RandomHistory")

// randomHistory sends to both clusters and moves offsets both ways. After each run, a group has all that it has not
// read in the old cluster and all that was sent to the new one.
func randomHistory(t *testing.T, old, new *cluster, topic string, run func()) {
	random := rand.New(rand.NewPCG(*seed, 0))
	old.reads("b", topic, 4)
	old.reads("a", topic, 4)
	run()
	sent, direct := 4, []string{}
	for step := range 10 {
		for range random.IntN(4) {
			sent++
			old.send(topic, fmt.Sprint(sent))
		}
		if step > 5 && random.IntN(2) == 0 {
			direct = append(direct, fmt.Sprint("direct ", step))
			new.send(topic, direct[len(direct)-1])
		}
		old.reads([]string{"a", "b"}[random.IntN(2)], topic, offset.Queue(random.IntN(sent+1)))
		run()
		for _, group := range []string{"a", "b"} {
			got := bodies(new.unread(group, topic))
			for _, want := range append(bodies(old.unread(group, topic)), direct...) {
				if !slices.Contains(got, want) {
					t.Fatalf("step %d: %s skips %q, it has %q to read", step, group, want, got)
				}
			}
		}
	}
}

// guarded starts broker groups that require a user, whose password is in the file secret.
func guarded(t *testing.T, groups, nodes int, secret string) (c *cluster, dir string) {
	t.Helper()
	started := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: groups, Nodes: nodes, RaftTimeout: commandtest.StableTimeout})
	dir, namesrv := started.Dir, started.Namesrv
	harness.MustRun(t, "user", "create", "admin", "--super", "--password-file", secret, "-n", namesrv)
	harness.MustRun(t, "acl", "on", "--yes", "--dir", dir, "--access-key", "admin", "--secret-key-file", secret)
	admin, err := client.New(client.Options{NameServers: []string{namesrv}, Timeout: patience, Insist: patience, AccessKey: "admin", SecretKey: "canary"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	return &cluster{t, namesrv, admin}, dir
}

// TestOffsetsSurviveRestartsAndALeaderChange moves two broker groups into one of three members, with authentication on
// in both clusters.
func TestOffsetsSurviveRestartsAndALeaderChange(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two clusters")
	}
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("canary"), 0o600); err != nil {
		t.Fatal(err)
	}
	old, _ := guarded(t, 2, 1, secret)
	new, dir := guarded(t, 1, 3, secret)
	old.create("orders", "billing")
	new.create("orders")
	new.send("orders", "early")
	route, err := old.Route(t.Context(), "orders")
	if err != nil || len(route.ReadQueues()) != 2 {
		t.Fatalf("%+v, %v", route, err)
	}
	for _, q := range route.ReadQueues() {
		for _, body := range []string{"1", "2", "3"} {
			if _, err := old.NewProducer(client.ProducerOptions{}).SendTo(t.Context(), q, &client.Message{Topic: "orders", Body: []byte(body)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	move := func(to offset.Queue, want ...string) {
		t.Helper()
		for _, q := range route.ReadQueues() {
			if err := old.Admin().MoveGroupTo(t.Context(), "billing", q, to); err != nil {
				t.Fatal(err)
			}
		}
		if r := mirror(t, old, new, "--once", "--access-key", "admin", "--secret-key-file", secret); !givesSign(&r) {
			t.Errorf("after the reset to %d: %s", to, r.line())
		}
		new.ForgetRoute("orders")
		second := new.queue("orders")
		second.ID = 1
		if got := bodies(new.unreadIn("billing", second)); !slices.Equal(got, want) {
			t.Errorf("after the reset to %d, billing has %q to read of the second broker group, want %q", to, got, want)
		}
		if got := bodies(new.unread("billing", "orders")); len(got) == 0 || got[0] != "early" || !slices.Equal(got[len(got)-len(want):], want) {
			t.Errorf("after the reset to %d, billing has %q to read of the first broker group, want early first and %q last", to, got, want)
		}
	}
	move(1, "2", "3")
	move(3)
	harness.MustRun(t, "dev", "kill", "leader", "--dir", dir)
	commandtest.AwaitLeader(t, dir)
	harness.Eventually(t, "the new leader is in the route", func() bool {
		_, err := new.Admin().Groups(t.Context(), "")
		return err == nil
	})
	move(2, "3")
	move(3)
	move(0, "1", "2", "3")
}
