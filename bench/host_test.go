package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/release"
)

func TestReportNamesVersionReplicasAndFlush(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		target := c.target()
		want := "; 1 broker group: raftmq " + release.Version() + ", 3 replicas, sync flush"
		for start := time.Now(); ; <-time.After(100 * time.Millisecond) { // members become voters one by one
			e := Environment{Brokers: target.DescribeBrokers(t.Context())}
			if strings.HasSuffix(e.Text(), want) {
				return
			}
			if time.Since(start) > time.Minute {
				t.Fatalf("%q does not end with %q", e.Text(), want)
			}
		}
	})
}

func TestLikeBrokerGroupsAreNamedOnce(t *testing.T) {
	ours := Broker{Version: "V5_3_3", RaftmqVersion: "0.8.0", Replicas: 3, Flush: "sync"}
	got := brokersText([]Broker{ours, {Version: "V5_5_0", Replicas: 1, Flush: "async"}, ours, {Version: "from an old report"}})
	if want := "; 1 broker group: V5_5_0, 1 replica, async flush; 2 broker groups: raftmq 0.8.0, 3 replicas, sync flush"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
