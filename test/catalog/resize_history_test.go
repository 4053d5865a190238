package catalog

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/test/simcluster"
)

var resizes = flag.Int("resizes", 0, "how many histories TestResizeHistories runs")

// slowLag exceeds placement.RouteDelay, so the wait for the producers alone does not keep the order.
const slowLag = 90 * time.Second

// resizeHistory grows an ordered topic, shrinks it and retires a broker group. A fault hits each step while its change
// is on the way.
type resizeHistory struct {
	*cluster
	op    placement.Cluster
	steps chan struct{}
	fixed bool // the topic has a fixed layout, so a whole broker group may be down
	log   []string
	seen  atomic.Uint64 // the revision of the last step that was signalled
}

func TestResizeHistories(t *testing.T) {
	if *resizes == 0 {
		t.Skip("-resizes is 0")
	}
	for i := range uint64(*resizes) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulate(t, []int{3, 3, 3}, func(c *cluster) {
				c.rng = rand.New(rand.NewPCG(seed, 3))
				h := &resizeHistory{cluster: c, steps: make(chan struct{}, 1), fixed: seed%2 == 1}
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

func (h *resizeHistory) play() {
	h.OnBoot = func(p *simcluster.Process) {
		slowSyncs(p)
		if slices.ContainsFunc(h.groups[0].members, func(m *member) bool { return m.Node == p.Node }) {
			p.Go(func(ctx context.Context) { h.signalSteps(ctx, p) })
		}
	}
	h.start(h.groups...)
	h.op = h.operator("", "", h.steps)
	h.createTopic(h.operator("", "", nil), orders, 4, h.fixed, "g0", "g1", "g2")
	load := h.startOrderedLoad(slowLag)
	h.run(20 * time.Second)
	h.resize(placement.Target{Total: 16})
	h.wantQueues(orders, "6/6 5/5 5/5")
	h.fixed = true
	h.resize(placement.Target{Groups: placement.Selection{Names: []string{"g0", "g1"}}, PerGroup: 5})
	h.wantQueues(orders, "6/5 5/5 5/0")
	h.repeat("retire", func(ctx context.Context) error {
		r := newRetirer(h.op, "g2")
		r.Report = h.note
		return retire(ctx, r)
	})
	h.groups[2].crash()
	moved := load.finish()
	total := 0
	for _, n := range load.sent() {
		total += n
	}
	h.t.Logf("%d messages, %d keys moved, %d faults", total, moved, strings.Count(strings.Join(h.log, "\n"), "fault: "))
	if moved == 0 {
		h.t.Error("the history has tested nothing")
	}
}

// signalSteps signals each step that a member of the catalog group is the first to apply.
func (h *resizeHistory) signalSteps(ctx context.Context, p *simcluster.Process) {
	for ; ctx.Err() == nil; pass(ctx, 10*step) {
		b, _ := p.Broker("g0")
		if b == nil || b.State() == nil {
			continue
		}
		seen := h.seen.Load()
		_, changes := b.State().Catalog().Changes(seen)
		for _, rec := range changes {
			if (rec.Kind == "topic" || rec.Kind == "setting") && h.seen.CompareAndSwap(seen, rec.Revision) {
				select {
				case h.steps <- struct{}{}:
				default:
				}
			}
		}
	}
}

func (h *resizeHistory) note(text string) {
	h.log = append(h.log, time.Now().Format(time.TimeOnly)+" "+text)
}

// resize repeats the command until it succeeds. After a failure it sometimes cancels first, and lets sends flow.
func (h *resizeHistory) resize(target placement.Target) {
	failures := 0
	h.repeat("resize", func(ctx context.Context) error {
		r := newResizer(h.op)
		r.Report = h.note
		if failures++; failures%3 == 0 {
			if _, err := r.Cancel(ctx); err != nil {
				return err
			}
			pass(ctx, 2*routePoll)
		}
		err := resize(ctx, r, target)
		if err != nil && strings.Contains(err.Error(), "--cancel") && ctx.Err() == nil {
			_, _ = r.Cancel(ctx) // as the error advises; the next attempt shows whether it has worked
		}
		return err
	})
}

// repeat runs a command until it succeeds, and then waits until the cluster is whole.
func (h *resizeHistory) repeat(name string, command func(context.Context) error) {
	const attemptsMax, faultyAttempts = 12, 6
	for attempt := range attemptsMax {
		ctx, kill := context.WithCancel(h.ctx)
		done := make(chan error, 1)
		go func() { done <- command(ctx) }()
		var err error
		for running := true; running; {
			select {
			case <-h.steps:
				if attempt < faultyAttempts {
					h.run(time.Duration(h.rng.Int64N(int64(20 * step))))
					h.fault(kill)
				}
			case err = <-done:
				running = false
			}
		}
		kill()
		h.start(h.groups...)
		h.run(10 * time.Second)
		h.log = append(h.log, fmt.Sprintf("%s: %v", name, err))
		if err == nil {
			return
		}
	}
	h.t.Fatalf("%s has failed %d times", name, attemptsMax)
}

// fault crashes or isolates a member or a broker group, may kill the command, and repairs the cluster after a while.
func (h *resizeHistory) fault(kill func()) {
	g := h.groups[h.rng.IntN(4)%3] // the catalog group most often
	what, down := "a crash of the leader of "+g.name, time.Duration(h.rng.Int64N(int64(5*time.Second)))
	dies := h.rng.IntN(2) == 0
	if dies {
		kill()
	}
	switch kind := h.rng.IntN(4); {
	case kind == 0 && h.fixed:
		what, down = "a crash of "+g.name, 8*down
		g.crash()
	case kind == 1 && g != h.groups[0]:
		what, down = g.name+" cut off from the catalog", 16*down
		g.cutFrom(h.groups[0])
	case kind == 2:
		what = "the leader of " + g.name + " isolated"
		h.net.Isolate(g.leader().host)
	default:
		g.leader().crash()
	}
	h.log = append(h.log, fmt.Sprintf("fault: %s for %v; the command dies: %t", what, down, dies))
	select { // the next step ends the fault early, so that it gets one of its own
	case <-time.After(down):
	case <-h.steps:
		select {
		case h.steps <- struct{}{}:
		default:
		}
	}
	h.net.HealAll()
	for _, g := range h.groups {
		g.boot()
	}
}
