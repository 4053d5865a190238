package catalog

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/objectstore/storetest"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/test/simcluster"
)

// g1 and g2 are lost and retired, but a restore has claimed the archive of g2. g3 is only down.
func TestTheArchiveOfARetiredBrokerGroupExpires(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes of virtual time")
	}
	simulate(t, []int{1, 1, 1, 1}, func(c *cluster) {
		c.Configure = func(o *broker.Options) {
			c.configureMember(o)
			o.Tier = broker.TierOptions{Store: c.Bucket, DeleteDelay: time.Minute}
		}
		objects := func(group string) []string { // the random part of an archive's name can end like the name of a broker group
			return slices.DeleteFunc(storetest.Names(c.T, c.Bucket, ""), func(name string) bool { return !slices.Contains(strings.Split(name, "/"), group) })
		}
		// Names are compared, not counts: a request that was under way at the crash can still add an object.
		checkKept := func(names []string) {
			c.t.Helper()
			if len(names) == 0 {
				c.t.Fatal("the broker group has no objects")
			}
			stored := storetest.Names(c.T, c.Bucket, "")
			for _, name := range names {
				if !slices.Contains(stored, name) {
					c.t.Fatalf("%s was deleted", name)
				}
			}
		}
		c.start(c.groups...)
		c.run(15 * time.Second)
		claimed := c.groups[2].State().Archive().Name
		c.groups[1].crash()
		c.groups[2].crash()
		_, err := tier.Claim(c.ctx, c.Bucket, claimed, 1, "restored")
		c.must(err)
		retired, restored := objects("g1"), objects("g2")
		for _, name := range []string{"g2", "g1"} {
			r := newRetirer(c.operator("", "", nil), name)
			r.Force = true
			c.must(retire(c.ctx, r))
		}
		c.groups[3].crash()
		down := objects("g3")
		c.run(50 * time.Second) // less than the delay
		checkKept(retired)
		failed := map[string]bool{}
		c.Bucket.SetFaults(func(r memstore.Request) (f memstore.Fault) { // interrupts the deletion at every object
			if r.Method == "Delete" && !failed[r.Name] {
				f.Err, failed[r.Name] = simcluster.ErrOutage, true
			}
			return f
		})
		c.Until(func() string { return simcluster.Unless(len(objects("g1")) == 0, "g1 has %v", objects("g1")) })
		checkKept(restored)
		checkKept(down)
	})
}
