package raftlog

import (
	"errors"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
)

// wantKept checks that a member is whole, and has kept the bytes of so many repairs. It returns those of the last.
func (c *testCluster) wantKept(tn *testNode, count int) []byte {
	c.t.Helper()
	names, _ := tn.fs.List(path.Join("data", damagedDir))
	if s := tn.node.Status(); len(names) != count || s.Damage != "" || s.State == "stopped" {
		c.t.Fatalf("%s is %s with the damage %q, and has kept %v; want %d files", tn.name, s.State, s.Damage, names, count)
	}
	content, _, err := smallfile.Read(tn.fs, path.Join("data", damagedDir, names[count-1]))
	if err != nil {
		c.t.Fatal(err)
	}
	return content
}

func (c *testCluster) mustRead(tn *testNode, index offset.Index) {
	c.t.Helper()
	if _, err := tn.node.store.log.Entry(index); err != nil {
		c.t.Errorf("%s: %v", tn.name, err)
	}
}

func TestRL6_DamagedRecordsAreRepairedOnAllMembersAtOnce(t *testing.T) {
	bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 100)
		c.converged(5 * time.Second)
		leader, all := c.leader(), append(c.followers(), c.leader())
		term := leader.node.Status().Term
		for i, tn := range all { // each of these records is intact on one member only
			c.rot(tn, offset.Index(10+i))
			c.rot(tn, offset.Index(10+(i+1)%3))
			pos, _ := tn.node.store.log.DataPosition(offset.Index(30 + 10*i))
			c.flipAt(tn.fs, pos-commitlog.RecordHeaderSize+12) // in the term
		}
		var readers sync.WaitGroup
		for _, tn := range all {
			for index := range offset.Index(100) {
				readers.Go(func() { c.mustRead(tn, 1+index) })
			}
		}
		readers.Wait()

		c.pass(time.Minute)
		c.sameLogs()
		for i, tn := range all {
			c.wantKept(tn, 2+i/2) // the two records of the last member are no neighbours
		}
		if s := leader.node.Status(); s.State != "leader" || s.Term != term {
			t.Errorf("the leader of term %d is %s in term %d", term, s.State, s.Term)
		}
	})
}

func TestTheDamagedBytesAreKept(t *testing.T) {
	bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 100)
		c.converged(5 * time.Second)
		f := c.followers()[0]
		c.mustRead(f, c.rot(f, 10))
		want, _ := f.node.store.log.Entry(10)
		kept := c.wantKept(f, 1)[commitlog.RecordHeaderSize:]
		kept[4] ^= 1
		if string(kept) != string(want.Data) {
			t.Errorf("kept %x, want %x but for one bit", kept, want.Data)
		}
	})
}

// A reader that was refused may have left its message to the next leader.
func TestARepairWaitsForTheMemberWithTheCopy(t *testing.T) {
	bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 100)
		c.converged(5 * time.Second)
		leader, away, other := c.leader(), c.followers()[0], c.followers()[1]
		c.kill(away.name)
		c.rot(other, 10)
		if _, err := leader.node.store.log.Entry(c.rot(leader, 10)); !errors.Is(err, commitlog.ErrCorrupt) {
			t.Fatalf("the read has ended with %v", err)
		}
		c.mustRead(leader, c.rot(leader, 20))
		c.pass(time.Minute)
		c.start(away.name)
		c.pass(10 * time.Second)
		c.wantKept(leader, 2)
		c.mustRead(leader, 10)
		if c.waitLeader() == leader {
			t.Error("the leader has not handed over")
		}
	})
}

func TestARepairWaitsForDiskSpace(t *testing.T) {
	bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 100)
		c.converged(5 * time.Second)
		leader := c.leader()
		freeSpace := leader.fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpWrite && strings.Contains(op.Path, damagedDir) {
				return syscall.ENOSPC
			}
			return nil
		})
		if _, err := leader.node.store.log.Entry(c.rot(leader, 10)); !errors.Is(err, commitlog.ErrCorrupt) {
			t.Fatalf("the read has ended with %v", err)
		}
		c.pass(time.Minute)
		if c.waitLeader() == leader {
			t.Error("the leader has not handed over")
		}
		freeSpace()
		c.pass(2 * damageRetry)
		c.wantKept(leader, 1)
		c.mustRead(leader, 10)
	})
}

func TestADiskWhoseDamageKeepsComingBackIsQuarantined(t *testing.T) {
	for name, damage := range map[string]func(c *testCluster, tn *testNode) offset.Index{
		"the same record": func(c *testCluster, tn *testNode) offset.Index {
			c.mustRead(tn, c.rot(tn, 10))
			return c.rot(tn, 10)
		},
		"too many records, across a restart": func(c *testCluster, tn *testNode) offset.Index {
			dir, old := path.Join("data", damagedDir), time.Now().UTC().Add(-repairWindow).Format(damagedTime)
			for i := range offset.Physical(repairsMax) { // these no longer count
				if err := errors.Join(vfs.MakeDir(tn.fs, dir), smallfile.Write(tn.fs, path.Join(dir, old+"-"+i.String()), nil)); err != nil {
					c.t.Fatal(err)
				}
			}
			c.pass(time.Second)
			for i := range offset.Index(repairsMax) {
				c.mustRead(tn, c.rot(tn, 10+i))
			}
			c.wantKept(tn, repairsMax)
			c.stop(tn.name)
			tn = c.start(tn.name)
			c.converged(5 * time.Second)
			return c.rot(tn, 5)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
				c.sendTexts("a", 100)
				c.converged(5 * time.Second)
				name := c.followers()[0].name
				bad := damage(c, c.nodes[name])
				if _, err := c.nodes[name].node.store.log.Entry(bad); err == nil {
					t.Fatal("the record was repaired")
				}
				c.quarantined(c.nodes[name], 5*time.Second, "damaged at position")
			})
		})
	}
}

func TestAPowerCutAtAnyStepOfARepairIsHarmless(t *testing.T) {
	for step, isOver := int64(1), false; !isOver; step++ {
		bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
			c.sendTexts("a", 100)
			c.converged(5 * time.Second)
			c.pass(10 * time.Second) // nothing else is written any more
			f := c.followers()[0]
			c.rot(f, 10)
			c.rot(f, 11)
			var steps atomic.Int64
			var crashed *vfs.Mem
			f.fs.AddHook(func(op *vfs.Op) error {
				if op.Kind != vfs.OpRead && steps.Add(1) == step {
					crashed = f.fs.CrashClone(rand.New(rand.NewPCG(uint64(step), 0)))
				}
				return nil
			})
			c.mustRead(f, 10)
			if isOver = steps.Load() < step; isOver {
				return
			}

			c.end(f.name, func(*vfs.Mem) *vfs.Mem { return crashed })
			f = c.start(f.name)
			c.converged(5 * time.Second)
			c.mustRead(f, 10)
			c.mustRead(f, 11)
			c.sameLogs()
		})
	}
}

func TestARepairReadsAsMuchOfALongLogAsOfAShortOne(t *testing.T) {
	var read [2]atomic.Int64
	for i, entries := range []int{100, 1000} {
		bubbleOf(t, uncached, func(t *testing.T, c *testCluster) {
			c.sendTexts("a", entries)
			c.converged(5 * time.Second)
			f := c.followers()[0]
			c.rot(f, 10)
			for _, tn := range c.nodes {
				defer tn.fs.AddHook(func(op *vfs.Op) error {
					if op.Kind == vfs.OpRead {
						read[i].Add(int64(op.Length))
					}
					return nil
				})()
			}
			c.mustRead(f, 10)
		})
	}
	if short, long := read[0].Load(), read[1].Load(); short == 0 || long > short {
		t.Errorf("a repair reads %d bytes, and %d of a log that is ten times as long", short, long)
	}
}
