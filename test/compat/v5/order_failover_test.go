package v5

import (
	"fmt"
	"slices"
	"testing"
)

// A push consumer with a filter starts before its group becomes ordered. The leader dies while it works through three
// message groups, in which one message fails and runs of other tags lie between the messages. A message may come twice,
// but never before its predecessor or after its successor.
func TestOrderSurvivesTheLeader(t *testing.T) {
	const count = 20
	d, topic, group := driverOf(t, "go"), cluster.topic(t, 2), cluster.consumers(t)
	d.must(t, "push", o{"group": group, "topic": topic, "filter": "wanted"})
	cluster.mqadmin(t, "updateSubGroup", "-g", group, "-o", "true")

	lanes := map[string][]string{"x": numbered("x", count), "y": numbered("y", count), "z": numbered("z", count)}
	for i := range count {
		for lane, all := range lanes {
			all[i] += " takes=300"
			if lane == "y" && i == 2 {
				all[i] += " fails=2"
			}
			d.must(t, "send", o{"topic": topic, "body": all[i], "lane": lane, "tag": "wanted"})
			for range 5 {
				d.must(t, "send", o{"topic": topic, "body": "other", "lane": lane, "tag": "other"})
			}
		}
	}
	leader := cluster.leader(t)
	cluster.must(t, "dev", "kill", leader.ID, "--dir", cluster.dir)
	t.Logf("the leader was killed after %d deliveries of %d messages", len(d.got(group)), 3*count)
	cluster.revive(t, leader)

	t.Parallel() // a message whose delivery was lost with the leader comes again after a minute
	eventually(t, func() error {
		got := map[string][]string{}
		for _, m := range d.got(group) {
			got[m.Lane] = append(got[m.Lane], m.Body)
		}
		for lane, want := range lanes {
			if seen := slices.Compact(got[lane]); !slices.Equal(seen, want) {
				return fmt.Errorf("message group %s was delivered as %q", lane, seen)
			}
		}
		return nil
	})
}
