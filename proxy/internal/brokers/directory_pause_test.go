package brokers

import (
	"errors"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/simcluster"
)

func TestAnUnknownBrokerGroupIsLookedUpOnceInEachPause(t *testing.T) {
	simcluster.Run(t, simcluster.Options{Layout: simcluster.Shared(1, 1), NameServers: 1}, func(sim *simcluster.Cluster) {
		sim.Start()
		d := newDirectory(sim.Client, nil, nil)
		lookUps := map[time.Time]bool{}
		for attempt := range 100 {
			if _, err := d.address(sim.Ctx, "unknown", attempt); !errors.Is(err, errNoBroker) {
				sim.T.Fatalf("attempt %d: %v", attempt, err)
			}
			lookUps[d.asked] = true
			sim.Pass(directoryPause / 10)
		}
		if n := len(lookUps); n < 5 || n > 10 {
			sim.T.Errorf("%d look-ups in ten pauses", n)
		}
	})
}
