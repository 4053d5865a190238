package fulldisk

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/simcluster"
)

var (
	histories = flag.Uint64("histories", 6, "number of histories")
	firstSeed = flag.Uint64("seed", 0, "seed of the first history")
)

// Producers fill disks of different sizes. Nothing acknowledged is lost, and once the operator lowers the retention,
// sends resume and all members catch up without a restart.
func TestHistories(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*histories; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 45))
			outage, flood, crash := seed%2 == 0, rng.IntN(2) == 0, rng.IntN(2) == 0
			groups, sizes := 2+rng.IntN(2), []int64{20 + rng.Int64N(8), 10 + rng.Int64N(8), 10 + rng.Int64N(4)}
			t.Logf("%d broker groups on disks of %v MiB; outage %v, flood %v, crash %v", groups, sizes, outage, flood, crash)
			simulate(t, simcluster.Options{Layout: simcluster.Shared(groups, 3), Tier: outage, Seed: seed}, func(c *cluster) {
				if c.keepUnread = rng.IntN(2) == 0; !c.keepUnread && !outage {
					c.freeMin = 0
				}
				c.sendPause = time.Second * bodyBytes / interval // a limit on the size removes only whole intervals
				c.start(sizes...)
				c.createGroup(busyConsumers)
				endOutage := func() {}
				if outage {
					for _, g := range c.Groups {
						g.AwaitTier()
					}
					endOutage = c.BucketOutage()
				}
				allowSnapshots := func() {}
				if seed%4 == 1 {
					allowSnapshots = failSnapshots(c.Nodes)
				}
				refusals := c.fill(0)
				allowSnapshots()
				if flood {
					refusals = append(refusals, c.floodCommits())
				}
				for _, err := range refusals {
					if !isDiskFull(err) {
						c.T.Errorf("on full disks, a request ends with: %v", err)
					}
				}
				if crash {
					c.Nodes[rng.IntN(3)].Crash()
					c.fill(0)
					c.Groups[0].Boot()
				}
				for _, g := range c.Groups {
					c.read(g, false)
				}
				endOutage()
				c.retentionBytes = interval
				c.Reload()
				c.awaitRecovery()
				for _, g := range c.Groups {
					if outage {
						c.read(g, false)
					}
				}
			})
		})
	}
}
