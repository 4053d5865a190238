package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/test/harness"
)

func numbered(prefix string, count int) (bodies []string) {
	for n := range count {
		bodies = append(bodies, fmt.Sprint(prefix, n))
	}
	return bodies
}

// An old queue that issues offsets again, with a moved consumer group whose old offset stays, as in RocketMQ 4.
func TestAnOldQueueThatStartsAgain(t *testing.T) {
	for name, c := range map[string]struct{ kept, added int }{
		"created again, shorter":  {0, 2},
		"created again, as long":  {0, 5},
		"created again, longer":   {0, 8},
		"lost its end":            {3, 1},
		"lost its end, grew back": {3, 4},
	} {
		for _, mirror := range []string{"running", "restarted"} {
			t.Run(name+"/"+mirror, func(t *testing.T) {
				t.Parallel()
				old, new := startRocketMQ(t), startOne(t)
				before, after := numbered("before", 5), numbered("after", c.added)
				old.change(func() {
					old.groups = []string{"billing"}
					old.storeBodies("orders", before...)
					old.commit("billing", "orders", 0)
				})
				copyAll := func() { once(t, old.Client, new.Client) }
				if mirror == "running" {
					keepRunning(t, old.Client, new.Client)
					copyAll = func() {}
				}
				await := func(want []string) {
					t.Helper()
					copyAll()
					harness.MustRetry(t, func() error {
						if _, err := new.Route(t.Context(), "orders"); err != nil {
							return err
						}
						if got := bodies(new.unread("billing", "orders")); !slices.Equal(got, want) {
							return fmt.Errorf("billing has %q to read, want %q", got, want)
						}
						return nil
					})
				}
				await(before)
				old.change(func() { old.commit("billing", "orders", 5) })
				await(nil)

				old.change(func() {
					q := client.Queue{Topic: "orders"}
					old.queues[q] = old.queues[q][:c.kept]
					old.storeBodies("orders", after...)
				})
				if mirror == "restarted" && givesSign(dryRun(t, old.Client, new.Client, Options{})) {
					t.Error("nothing seems left to copy")
				}
				if mirror == "running" { // it looks when there is something to copy
					after = append(after, "next")
					old.change(func() { old.storeBodies("orders", "next") })
				}
				await(after)

				once(t, old.Client, new.Client)
				new.has("billing", "orders", after...)
			})
		}
	}
}

// RocketMQ 5 deletes the offsets of a topic with it, also those of the copy and of the groups that have moved.
func TestATopicThatIsCreatedAgainIsCopiedWithAWarning(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.holds = func() bool { return true }
		old.groups = []string{"moved", "stayed"}
		old.storeBodies("orders", "1", "2", "3")
		old.commit("moved", "orders", 0)
	})
	once(t, old.Client, new.Client)
	new.reads("moved", "orders", 3)

	old.change(func() {
		clear(old.queues)
		clear(old.offsets)
		old.storeBodies("orders", "4", "5", "6", "7")
		old.commit("stayed", "orders", 4)
	})
	said := harness.Run(t, "migrate", "--from", old.addr, "--to", new.namesrv, "--once")
	if said.Code != 0 || !strings.Contains(said.Stderr, "copied again from offset 0") {
		t.Errorf("%+v", said)
	}
	new.has("moved", "orders", "4", "5", "6", "7")
}

func TestExpiredCopies(t *testing.T) {
	allOld, allNew := startTwo(t)
	readAmongDirectMessages := func(count int) func(old, new *cluster, topic string) {
		return func(old, new *cluster, topic string) {
			new.send(topic, slices.Repeat([]string{"direct"}, count)...)
			old.send(topic, "5")
			once(old.t, old.Client, new.Client, topic)
			new.reads("a", topic, offset.Queue(4+count))
		}
	}
	tests := map[string]struct {
		before, after func(old, new *cluster, topic string) // the copies expire between these
		want          []string
	}{
		"consumed": {
			before: func(_, new *cluster, topic string) { new.reads("a", topic, 3) },
		},
		"consumed-among-direct-messages": {
			before: readAmongDirectMessages(1),
		},
		"consumed-before-direct-messages": {
			before: func(_, new *cluster, topic string) {
				new.send(topic, "direct", "direct")
				new.reads("a", topic, 5)
			},
		},
		"consumed-among-and-before-direct-messages": {
			before: func(old, new *cluster, topic string) {
				readAmongDirectMessages(1)(old, new, topic)
				new.send(topic, "direct", "direct")
				new.reads("a", topic, 7)
			},
		},
		"reset-by-as-much-as-the-last-direct-messages": {
			before: func(_, new *cluster, topic string) {
				new.send(topic, "direct")
				new.reads("a", topic, 4)
			},
			after: func(old, _ *cluster, topic string) { old.reads("a", topic, 0) },
			want:  []string{"1", "2", "3", "4"},
		},
		"reset-by-less-than-the-direct-messages": {
			before: readAmongDirectMessages(3),
			after:  func(old, _ *cluster, topic string) { old.reads("a", topic, 0) },
			want:   []string{"1", "2", "3", "4", "5"},
		},
		"reset-by-as-much-as-the-direct-messages": {
			before: readAmongDirectMessages(1),
			after:  func(old, _ *cluster, topic string) { old.reads("a", topic, 0) },
			want:   []string{"1", "2", "3", "4", "5"},
		},
		"expired-in-both-clusters": {
			before: readAmongDirectMessages(3),
			after:  func(old, _ *cluster, topic string) { old.run("topic trim " + topic + " --to 3 --yes") },
		},
		"unread": {want: []string{"2", "3", "4"}},
		"partly-read": {
			before: func(_, new *cluster, topic string) { new.reads("a", topic, 1) },
			want:   []string{"2", "3", "4"},
		},
		"reset-in-the-old-cluster": {
			before: func(_, new *cluster, topic string) { new.reads("a", topic, 3) },
			after:  func(old, _ *cluster, topic string) { old.reads("a", topic, 0) },
			want:   []string{"1", "2", "3", "4"},
		},
		"consumed-after-another-group-was-added": {
			before: func(old, new *cluster, topic string) {
				new.reads("a", topic, 3)
				new.run("topic trim " + topic + " --to last --yes")
				old.reads("b", topic, 2)
				once(old.t, old.Client, new.Client, topic)
				new.reads("a", topic, 5)
				once(old.t, old.Client, new.Client, topic)
				new.has("a", topic)
				new.reads("b", topic, 5)
			},
		},
		"another-group-is-added": {
			before: func(_, new *cluster, topic string) { new.reads("a", topic, 3) },
			after:  func(old, _ *cluster, topic string) { old.reads("b", topic, 2) },
			want:   []string{"3", "4"},
		},
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		t.Run(name, func(t *testing.T) {
			old, new, test := allOld.in(t), allNew.in(t), tests[name]
			old.create(name, "a", "b")
			old.send(name, "1", "2", "3", "4")
			old.reads("a", name, 1)
			once(t, old.Client, new.Client, name)
			if test.before != nil {
				test.before(old, new, name)
			}
			new.run("topic trim " + name + " --to last --yes")
			if test.after != nil {
				test.after(old, new, name)
			}

			if r := dryRun(t, old.Client, new.Client, Options{Topics: []string{name}}); givesSign(r) != (test.want == nil) {
				t.Errorf("the dry run: %s", r.line())
			}
			once(t, old.Client, new.Client, name)
			if test.want == nil { // a second start depends on what the first has recorded
				once(t, old.Client, new.Client, name)
			}
			new.has("a", name, test.want...)
		})
	}

	t.Run("direct messages are no expired copies", func(t *testing.T) {
		old, new := allOld.in(t), allNew.in(t)
		old.create("mixed", "a")
		old.send("mixed", "1", "2")
		old.reads("a", "mixed", 2)
		once(t, old.Client, new.Client, "mixed")
		new.send("mixed", "direct", "direct", "direct")
		old.send("mixed", "3")
		once(t, old.Client, new.Client, "mixed")
		new.reads("a", "mixed", 4)

		old.reads("a", "mixed", 0)
		once(t, old.Client, new.Client, "mixed")
		new.has("a", "mixed", "1", "2", "3")
	})

	// A running copy leaves expired copies to its next start, which must not take them for consumed.
	for name, group := range map[string]string{"reset-while-the-copy-runs": "a", "added-while-the-copy-runs": "b"} {
		t.Run(name, func(t *testing.T) {
			old, new := allOld.in(t), allNew.in(t)
			old.create(name, "a", "b")
			old.send(name, "1", "2", "3")
			old.reads("a", name, 0)
			look := runInSteps(t, old.Client, new.Client, name)
			look()
			old.reads("a", name, 3)
			look()
			new.run("topic trim " + name + " --to last --yes")
			old.reads(group, name, 1)
			look()

			if r := dryRun(t, old.Client, new.Client, Options{Topics: []string{name}}); r.Left != 2 {
				t.Errorf("the group would skip two messages: %s", r.line())
			}
		})
	}

	t.Run("consumed after the queue was copied again", func(t *testing.T) {
		old, new := allOld.in(t), allNew.in(t)
		old.create("again", "a")
		old.send("again", "1", "2")
		old.reads("a", "again", 1)
		once(t, old.Client, new.Client, "again")
		old.reads("a", "again", 0)
		once(t, old.Client, new.Client, "again")

		new.send("again", "direct")
		old.send("again", "3")
		once(t, old.Client, new.Client, "again")
		new.has("a", "again", "2", "1", "2", "direct", "3")
		new.reads("a", "again", 5)
		new.run("topic trim again --to last --yes")
		once(t, old.Client, new.Client, "again")
		new.has("a", "again")
	})

	t.Run("the group moves too late", func(t *testing.T) {
		old, new := allOld.in(t), allNew.in(t)
		old.create("late", "a")
		old.send("late", "1", "2")
		old.reads("a", "late", 0)
		look := runInSteps(t, old.Client, new.Client, "late")
		look()
		new.run("topic trim late --to last --yes")
		look()

		new.send("late", "direct")
		new.reads("a", "late", 3)
		if r := dryRun(t, old.Client, new.Client, Options{Topics: []string{"late"}}); r.Left != 2 {
			t.Errorf("the group has skipped two copies: %s", r.line())
		}
	})
}

func TestACopyNeverReplacesANewerValue(t *testing.T) {
	old, new := startTwo(t)
	old.run("topic create prices --queues 1 --compacted")
	old.create("other", "shelves")
	set := func(c *cluster, key, value string) {
		t.Helper()
		m := &client.Message{Topic: "prices", Keys: []string{key}, Body: []byte(value)}
		_, err := c.NewProducer(client.ProducerOptions{}).SendTo(t.Context(), c.queue("prices"), m)
		harness.Must(t, err)
	}
	set(old, "tea", "tea 1")
	old.reads("shelves", "prices", 0)
	once(t, old.Client, new.Client)

	set(old, "milk", "milk 1")
	set(old, "tea", "tea 2")
	new.reads("shelves", "prices", 1)
	set(new, "tea", "tea 3")
	once(t, old.Client, new.Client)
	new.has("shelves", "prices", "tea 3", "milk 1")
	wantNeeds(t, old, new, "old")

	set(old, "tea", "tea 4")
	once(t, old.Client, new.Client)
	new.has("shelves", "prices", "tea 3", "milk 1", "tea 4")
}

func TestEveryReaderNeedsAnOffsetToGoBackTo(t *testing.T) {
	old, new := startTwo(t)
	old.create("orders", "billing")
	old.send("orders", "1", "2")
	old.reads("billing", "orders", 0)
	once(t, old.Client, new.Client)
	new.create("orders", "audit")
	new.reads("audit", "orders", 1)
	old.create("orders", "audit")
	old.send("orders", "3")
	wantNeeds(t, old, new, "new", "no_offset 0")

	said := harness.Run(t, "migrate", "--from", old.namesrv, "--to", new.namesrv, "--can-stop", "new").Stdout
	_, remedy, _ := strings.Cut(said, "run raftmq ")
	remedy, _, _ = strings.Cut(remedy, "\n")
	harness.MustRun(t, strings.Fields(remedy)...)
	if got := bodies(old.unread("audit", "orders")); !slices.Equal(got[max(0, len(got)-2):], []string{"2", "3"}) {
		t.Errorf("after %s, audit has %q to read", remedy, got)
	}
	wantNeeds(t, old, new, "new")
}

func TestTheCheckNamesWhatExpiredBeforeItWasCopied(t *testing.T) {
	old, new := startTwo(t)
	old.create("orders")
	old.send("orders", "1")
	once(t, old.Client, new.Client)
	old.send("orders", "2", "3")
	old.run("topic trim orders --to last --yes")

	c, err := NewMirror(old.Client, new.Client, Options{}).CheckOld(t.Context())
	harness.Must(t, err)
	if len(c.Needs) != 1 || c.Needs[0].Kind != needRemoved || c.Needs[0].Count != 2 || !c.CanStop {
		t.Errorf("%+v", c)
	}
}

func TestCopiesOfAFormerTopicAreOnlyInTheNewCluster(t *testing.T) {
	old, new := startTwo(t)
	old.create("orders", "billing")
	old.send("orders", "1", "2")
	old.reads("billing", "orders", 0)
	once(t, old.Client, new.Client)
	wantNeeds(t, old, new, "new")

	old.run("topic delete orders --yes")
	old.create("orders", "billing")
	old.send("orders", "3", "4", "5")
	old.reads("billing", "orders", 0)
	wantNeeds(t, old, new, "new", "unread 2")
}
