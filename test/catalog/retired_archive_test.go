package catalog

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/objectstore/storetest"
	"github.com/raftmq/raftmq/internal/simcluster"
	"github.com/raftmq/raftmq/internal/tier"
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
		objects := func(group string) int {
			return len(slices.DeleteFunc(storetest.Names(c.T, c.Bucket, ""), func(name string) bool { return !strings.Contains(name, group+"/") }))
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
		if c.run(50 * time.Second); retired == 0 || objects("g1") != retired {
			c.t.Fatalf("before the delay is over, g1 has %d of %d objects", objects("g1"), retired)
		}
		failed := map[string]bool{}
		c.Bucket.SetFaults(func(r memstore.Request) (f memstore.Fault) { // interrupts the deletion at every object
			if r.Method == "Delete" && !failed[r.Name] {
				f.Err, failed[r.Name] = simcluster.ErrOutage, true
			}
			return f
		})
		c.Until(func() string { return simcluster.Unless(objects("g1") == 0, "g1 has %d objects", objects("g1")) })
		if objects("g2") != restored || objects("g3") != down {
			c.t.Errorf("other objects were deleted: %v", storetest.Names(c.T, c.Bucket, ""))
		}
	})
}
