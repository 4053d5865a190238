package raftlog

import (
	"errors"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// killDamaged kills a follower and flips a bit at an offset from the data of some of its entries.
func (c *testCluster) killDamaged(at offset.Physical, indexes ...offset.Index) (name string) {
	c.sendTexts("a", 100)
	c.converged(5 * time.Second)
	c.pass(3 * time.Second) // the durable mark passes them
	f := c.followers()[0]
	var positions []offset.Physical
	for _, index := range indexes {
		pos, _ := f.node.store.log.DataPosition(index)
		positions = append(positions, pos+at)
	}
	c.kill(f.name)
	for _, pos := range positions {
		c.flipAt(c.nodes[f.name].fs, pos)
	}
	return f.name
}

// unapplied leaves all entries to be applied again after a kill.
func unapplied(o *Options) { o.TailCacheBytes, o.Applier.(*testState).every = 1, 1000 }

func TestRL2_AStartRepairsCommittedRecords(t *testing.T) {
	for name, tt := range map[string]struct {
		at        offset.Physical
		configure func(*Options)
	}{
		"headers that recovery follows": {at: -commitlog.RecordHeaderSize},
		"entries that raft will apply":  {},
		"entries that a rebuild reads":  {configure: func(o *Options) { o.Applier = remade{o.Applier.(*testState)} }},
	} {
		t.Run(name, func(t *testing.T) {
			bubbleOf(t, unapplied, func(t *testing.T, c *testCluster) {
				name := c.killDamaged(tt.at, 20, 60)
				if _, err := c.tryStart(name, tt.configure); err != nil {
					t.Fatal(err)
				}
				c.sendTexts("b", 3)
				c.converged(5 * time.Second)
				c.wantKept(c.nodes[name], 2)
				c.sameLogs()
			})
		})
	}
}

func TestAStartWithoutOtherMembersIsRefusedUntilTheyReturn(t *testing.T) {
	bubbleOf(t, unapplied, func(t *testing.T, c *testCluster) {
		damaged := c.killDamaged(-commitlog.RecordHeaderSize, 20)
		var others []string
		for _, p := range c.peers {
			if p.Name != damaged {
				c.kill(p.Name)
				others = append(others, p.Name)
			}
		}
		began := time.Now()
		if _, err := c.tryStart(damaged, nil); !errors.Is(err, ErrQuarantined) || time.Since(began) > 2*startRepairWait {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}

		for _, name := range others {
			c.start(name) // they know of no commit before their election
		}
		tn := c.start(damaged)
		c.sendTexts("b", 3)
		c.converged(5 * time.Second)
		c.wantKept(tn, 1)
		c.sameLogs()
	})
}
