package catalog

import (
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/client"
)

var (
	histories = flag.Int("histories", 2, "how many histories TestHistories runs")
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history")
)

const (
	historyChanges = 80
	absent         = 0 // the value of what does not exist
)

// history is a sequence of admin changes, each with a fault at a random moment, and a model of their outcome. Every
// change writes a value of its own.
type history struct {
	*cluster
	acknowledged map[string]int32   // by object, the value of the last change that succeeded
	inDoubt      map[string][]int32 // the values of changes with an unknown outcome, which may take effect at any later time
	sent         map[*group]int     // acknowledged messages in a topic that was created on first use
	subscribed   map[int32]bool     // the changes that subscribed the consumer group "reader" to a future topic; true if a leader answered
	log          []string
	succeeded    int
}

func TestHistories(t *testing.T) {
	for i := range *histories {
		if i > 0 && testing.Short() {
			break
		}
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulate(t, []int{3, 3, 1, 3}, func(c *cluster) {
				c.rng = rand.New(rand.NewPCG(seed, 2))
				h := &history{cluster: c, acknowledged: map[string]int32{}, inDoubt: map[string][]int32{}, sent: map[*group]int{}, subscribed: map[int32]bool{}}
				defer func() {
					if c.t.Failed() {
						c.t.Log(strings.Join(h.log, "\n"))
					}
				}()
				h.play()
			})
		})
	}
}

func (h *history) play() {
	active := h.groups[:3]
	h.start(active...)
	h.converge()
	for n := int32(1); n <= historyChanges; n++ {
		if n == historyChanges/2 {
			active = h.groups
			active[3].boot()
		}
		g := active[h.rng.IntN(len(active))]
		m := g.members[h.rng.IntN(len(g.members))]
		to, change, term := m.at(), h.nextChange(g, n), m.servingTerm()
		done := make(chan struct{})
		go func() {
			defer close(done)
			change(to)
		}()
		h.run(time.Duration(h.rng.Int64N(int64(30 * step)))) // a change takes about that long
		fault := h.fault(active, g)
		h.checkInvariants()
		<-done
		if _, answered := h.subscribed[n]; answered {
			h.subscribed[n] = term != 0 && m.servingTerm() == term
		}
		h.log = append(h.log, fmt.Sprintf("%d: through %s, with %s", n, to.addr, fault))
		if h.rng.IntN(3) == 0 {
			h.repair(active)
			h.run(time.Duration(h.rng.Int64N(int64(4 * time.Second))))
		}
		h.run(step)
		h.checkInvariants()
	}
	h.repair(active)
	h.start(active...)
	h.run(20 * time.Second) // for requests that were held up in the network, and reports of subscriptions
	h.converge()
	h.checkOutcome()
	h.t.Logf("%d of %d requests succeeded", h.succeeded, historyChanges)
	if h.succeeded == 0 {
		h.t.Error("the history has tested nothing")
	}
}

// nextChange returns a function that sends a random request to a member of g and records its outcome.
func (h *history) nextChange(g *group, n int32) func(target) {
	name, deletes := fmt.Sprint("x", h.rng.IntN(3)), h.rng.IntN(3) == 0
	write := func(value int32, send func(target) error, objects ...string) func(target) {
		return func(to target) {
			err := send(to)
			h.log = append(h.log, fmt.Sprintf("%v = %d: %v", objects, value, err))
			for _, object := range objects {
				if err == nil {
					h.acknowledged[object] = value
				} else if client.OutcomeOf(err) == client.Unknown {
					h.inDoubt[object] = append(h.inDoubt[object], value)
				}
			}
			if err == nil {
				h.succeeded++
			}
		}
	}
	switch kind := h.rng.IntN(6); {
	case kind == 0 && deletes:
		return write(absent, func(to target) error { return to.deleteUser(name) }, "user "+name)
	case kind == 0:
		return write(n, func(to target) error { return to.putUser(name, password(n)) }, "user "+name)
	case kind == 1 && deletes:
		return write(absent, func(to target) error { return to.deleteGroup(name) }, "group "+name)
	case kind == 1:
		return write(n, func(to target) error { return to.putGroup(name, n) }, "group "+name)
	case kind == 2 && deletes:
		var placements []string
		for _, g := range h.groups {
			placements = append(placements, g.name+" topic "+name)
		}
		return write(absent, func(to target) error { return to.deleteTopic(name, true) }, placements...)
	case kind == 2:
		return write(n, func(to target) error { return to.putTopic(name, n) }, g.name+" topic "+name)
	case kind == 3:
		return write(n, func(to target) error { return to.set(fmt.Sprint("fileReservedTime=", n)) }, g.name+" setting")
	case kind == 4:
		return func(to target) {
			if to.subscribe("reader", futureTopic(n)) == nil {
				h.subscribed[n] = false
			}
		}
	}
	return func(to target) {
		if to.send("automatic") == nil {
			h.sent[g]++
		}
	}
}

// servingTerm returns the term in which m serves as the leader, or 0 if it does not.
func (m *member) servingTerm() uint64 {
	if m.broker == nil {
		return 0
	}
	if s := m.broker.Status(); s.Serving && s.Raft.State == "leader" {
		return uint64(s.Raft.Term)
	}
	return 0
}

func futureTopic(n int32) string { return fmt.Sprint("later", n) }

func password(n int32) string { return fmt.Sprint("password ", n) }

// fault hits the catalog group, the broker group that has the request, or any other, in half of the calls.
func (h *history) fault(active []*group, requested *group) string {
	g := []*group{active[0], requested, active[h.rng.IntN(len(active))]}[h.rng.IntN(3)]
	switch h.rng.IntN(10) {
	case 0, 1:
		g.leader().crash()
		return "a crash of the leader of " + g.name
	case 2:
		g.crash()
		return "a crash of " + g.name
	case 3:
		h.net.Isolate(g.leader().host)
		return "the leader of " + g.name + " isolated"
	case 4:
		if g != active[0] {
			g.cutFrom(active[0])
			return g.name + " cut off from the catalog"
		}
	}
	return "no fault"
}

func (h *history) repair(active []*group) {
	h.log = append(h.log, "repair")
	h.net.HealAll()
	for _, g := range active {
		g.boot()
	}
}

// checkOutcome compares the converged cluster with the model.
func (h *history) checkOutcome() {
	for _, g := range h.groups {
		s := g.state()
		expect := func(object string, has func(value int32) bool) {
			if allowed := append([]int32{h.acknowledged[object]}, h.inDoubt[object]...); !slices.ContainsFunc(allowed, has) {
				h.t.Errorf("in %s, %s has none of the values %v", g.name, object, allowed)
			}
		}
		for i := range 3 {
			name := fmt.Sprint("x", i)
			user, group, topic := s.Access().Texts["User:"+name], s.Group(name), s.Topic(name)
			expect("user "+name, func(v int32) bool {
				key := access.NewKey(password(v))
				return (user == "" && v == absent) || strings.Contains(user, base64.StdEncoding.EncodeToString(key[:]))
			})
			expect("group "+name, func(v int32) bool { return (group == nil && v == absent) || (group != nil && group.RetryMaxTimes == v) })
			expect(g.name+" topic "+name, func(v int32) bool { return (topic == nil && v == absent) || (topic != nil && topic.SysFlag == v) })
		}
		if h.acknowledged[g.name+" setting"] != absent { // otherwise it may have inherited a value
			expect(g.name+" setting", func(v int32) bool { return s.Settings()["fileReservedTime"] == fmt.Sprint(v) })
		}
		if h.sent[g] > 0 && g.messages("automatic") < h.sent[g] {
			h.t.Errorf("invariant 2: %s has %d of %d acknowledged messages", g.name, g.messages("automatic"), h.sent[g])
		}
		// A follower without a leader answers a heartbeat but records nothing. Such a subscription may be unknown, but only
		// to all broker groups.
		for n, byLeader := range h.subscribed {
			topic := futureTopic(n)
			recorded := slices.ContainsFunc(h.groups, func(g *group) bool { return g.state().Subscribed("reader", topic) })
			if (byLeader || recorded) && !s.Subscribed("reader", topic) {
				h.t.Errorf("invariant 3: %s does not know that reader is subscribed to %s", g.name, topic)
			}
		}
	}
}
