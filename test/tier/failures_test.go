package tier

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/restore"
)

// nodeStore is one node's view of a shared store.
type nodeStore struct {
	objectstore.Store
	fault func(ctx context.Context, writes bool) error
}

func (s nodeStore) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := s.fault(ctx, false); err != nil {
		return nil, err
	}
	return s.Store.Get(ctx, name, offset, length)
}

func (s nodeStore) Put(ctx context.Context, name string, data []byte) error {
	if err := s.fault(ctx, true); err != nil {
		return err
	}
	return s.Store.Put(ctx, name, data)
}

func (m *member) awaitTierState(want string) {
	m.g.t.Helper()
	m.g.until(func() string {
		s := m.broker.Status().Tier
		return unless(s.State == want, "%s: %+v, want %s", m.name, s, want)
	})
}

func TestLeaderHandsOverToTheMemberThatCanUseTheStore(t *testing.T) {
	skipIfShort(t)
	for name, fault := range map[string]func(context.Context, bool) error{
		"wrong key": func(context.Context, bool) error { return objectstore.ErrMisconfigured },
		"no route":  func(ctx context.Context, _ bool) error { <-ctx.Done(); return ctx.Err() },
		"read-only key": func(_ context.Context, writes bool) error {
			if writes {
				return objectstore.ErrMisconfigured
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(g *group) {
				var only atomic.Pointer[string] // the node that can use the store; nil: all
				g.configure = func(o *broker.Options) {
					node := o.Node
					o.Tier.Backup, o.Tier.Store = true, nodeStore{g.store, func(ctx context.Context, writes bool) error {
						if able := only.Load(); able != nil && *able != node {
							return fault(ctx, writes)
						}
						return nil
					}}
				}
				g.start()
				g.putTopic("orders", 1, "")
				g.archiveAll()
				old, able, began := g.leader(), g.follower(), time.Now()
				only.Store(&able.name)
				g.send(queue("orders", 0), 3, 100)
				g.until(func() string { return unless(g.leader() != old, "%s still leads", old.name) })
				if took := time.Since(began); g.leader() != able || took > 90*time.Second {
					t.Fatalf("%s leads after %v, want %s", g.leader().name, took, able.name)
				}
				g.evictAll()
				g.checkAll()
				old.awaitTierState("failing")
				if e := g.state().LastEvent(broker.EventTransferred); e == nil || e.Fields["by"] != broker.TierHandover {
					t.Errorf("the event is %+v", e)
				}
				g.refused(broker.NewTierAdmin(able.broker).CheckSuccessor(g.ctx, old.name), "cannot use the object store")
				only.Store(nil)
				old.awaitTierState("on")
				g.must(broker.NewTierAdmin(able.broker).CheckSuccessor(g.ctx, old.name))
			})
		})
	}
}

func TestOutageShowsOnAllMembersAndMovesNoLeader(t *testing.T) {
	skipIfShort(t)
	simulate(t, 3, func(g *group) {
		g.start()
		g.archiveAll()
		leader := g.leader()
		term := leader.broker.Node().Status().Term
		g.outage()
		for _, m := range g.members {
			m.awaitTierState("failing")
		}
		g.must(broker.NewTierAdmin(leader.broker).CheckSuccessor(g.ctx, g.follower().name))
		g.store.SetFaults(nil)
		for _, m := range g.members {
			m.awaitTierState("on")
		}
		if now := g.leader().broker.Node().Status().Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

// refuseObjects makes the store answer with an error for the objects that it has now and whose names contain part.
func (g *group) refuseObjects(part string, err error) {
	objects := g.objects(part)
	g.store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
		if r.Method == "Get" && slices.ContainsFunc(objects, func(o objectstore.Object) bool { return o.Name == r.Name }) {
			f.Err = err
		}
		return f
	})
}

func TestUnreadableObjectsBlockOnlyTheirOwnMessages(t *testing.T) {
	skipIfShort(t)
	for part, failure := range map[string]error{
		"/":           objectstore.ErrUnreadable, // the owner's object and the backup too
		"/intervals/": objectstore.SuspectError{Err: errors.New("access denied")},
	} {
		simulate(t, 1, func(g *group) {
			q := queue("orders", 0)
			g.start()
			g.putTopic("orders", 1, "")
			for range 4 {
				g.send(q, 1, 100)
				g.evictAll()
			}
			g.refuseObjects(part, failure)
			g.crash()
			g.start()
			g.send(q, 2, 100)
			g.evictAll()
			if result, err := g.pull(q, g.sent[q][4].QueueOffset); err != nil || len(result.Messages) == 0 {
				t.Fatalf("%v: the newer messages: %+v, %v", failure, result, err)
			}
			_, err := g.pull(q, g.sent[q][0].QueueOffset)
			g.refused(err, failure.Error())
			_, err = broker.NewTierAdmin(g.leader().broker).Loss(g.ctx, g.leader().broker.Status().Tier.FirstDamaged)
			g.must(err)
			g.store.SetFaults(nil)
			g.run(2 * time.Second)
			g.checkAll()
		})
	}
}

func TestFailedReadsShowInTheStatusAndAreNoDamage(t *testing.T) {
	skipIfShort(t)
	for part, failure := range map[string]error{"/data-": errOutage, "/": objectstore.SuspectError{Err: errOutage}} {
		simulate(t, 1, func(g *group) {
			q := queue("orders", 0)
			g.start()
			g.putTopic("orders", 1, "")
			g.send(q, 1, 100)
			g.evictAll()
			g.refuseObjects(part, failure)
			_, _ = g.pull(q, g.sent[q][0].QueueOffset)
			g.run(10 * time.Second)
			if s := g.leader().broker.Status().Tier; s.State != "failing" || !strings.Contains(s.Problem, errOutage.Error()) || s.Damaged > 0 {
				t.Errorf("%s: %+v", part, s)
			}
			g.store.SetFaults(nil)
			g.leader().awaitTierState("on")
		})
	}
}

func TestChangesWithoutMessagesAreBackedUpWithinAnInterval(t *testing.T) {
	skipIfShort(t)
	simulate(t, 1, func(g *group) {
		g.configure = func(o *broker.Options) { o.Tier.DeleteDelay = 24 * time.Hour }
		g.start()
		g.archiveAll()
		g.run(3 * interval)
		g.putTopic("invoices", 1, "")
		g.run(interval + time.Second)
		g.crash()
		next, stop := g.successor(1)
		defer stop()
		next.startRestored(restore.Options{})
		if next.state().Topic("invoices") == nil {
			t.Error("the topic is lost")
		}
	})
}

func TestContinuousBackupDoesNotCountAsAFile(t *testing.T) {
	skipIfShort(t)
	simulate(t, 1, func(g *group) {
		var ahead atomic.Int64
		g.configure = func(o *broker.Options) {
			o.Tier.Backup, o.WallClock = true, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		}
		g.start()
		g.awaitBackup()
		g.run(time.Second)
		if last := broker.LastFileBackup(g.state()); !last.IsZero() {
			t.Errorf("there was no file at %v", last)
		}
		written := time.Now()
		g.leader().broker.NoteBackup(1, "host")
		g.run(time.Second)
		g.crash()
		ahead.Store(int64(2 * time.Hour))
		g.start()
		g.run(20 * time.Second)
		e := g.state().LastEvent(broker.EventBackup)
		if last := broker.LastFileBackup(g.state()); last.Sub(written).Abs() > time.Second || e.Fields["last_file"] != written.UTC().Format(time.RFC3339) {
			t.Errorf("the file of %v counts as one of %v, and the last event is %+v", written, last, e)
		}
	})
}
