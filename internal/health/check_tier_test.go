package health

import (
	"strings"
	"testing"
	"time"
)

func TestTier(t *testing.T) {
	on := Tier{State: "on"}
	for _, tt := range []struct {
		leader, follower Tier
		want             string
	}{
		{Tier{}, Tier{}, ""},
		{on, on, ""},
		{Tier{State: "read_only"}, Tier{State: "read_only"}, ""},
		{Tier{State: "failing", Problem: "down", Failing: time.Minute, Lag: time.Minute}, on, ""},
		{Tier{State: "failing", Problem: "down", Failing: time.Hour, Lag: time.Hour}, on, "tier_failing n0, tier_behind"},
		{Tier{State: "on", Intervals: TierIntervalsHigh}, on, ""},
		{Tier{State: "on", Intervals: TierIntervalsHigh + 1}, on, "tier_large"},
		{on, Tier{State: "on", Lag: time.Hour}, ""}, // the follower has not applied the newest records
		{Tier{State: "starting", Problem: "waiting for n1"}, Tier{}, "tier_not_configured n1"},
		{Tier{}, Tier{State: "starting"}, "tier_not_configured n0"},
		{Tier{State: "starting"}, Tier{State: "starting", Problem: "denied", Failing: time.Hour}, "tier_failing n1"},
		{on, Tier{State: "not_configured", Problem: "no tier"}, "tier_not_configured n1"},
		{on, Tier{State: "misplaced", Problem: "not here", Failing: time.Hour}, "tier_misplaced n1"},
		{Tier{State: "fenced", Problem: "owner 2", Failing: time.Hour}, on, "tier_fenced n0"},
		{Tier{State: "on", DamagedObject: "g/a/x"}, on, "tier_damaged n0"},
	} {
		g := Group{Name: "g", Members: []Member{{Node: "n0", Serving: true, Tier: tt.leader}, {Node: "n1", Serving: true, Tier: tt.follower}, {Node: "recovering"}}}
		g.Leader = &g.Members[0]
		var got []string
		for _, f := range NewReport(checkTier(&g)).Findings {
			got = append(got, strings.TrimSpace(f.ID+" "+f.Params["node"]))
			if strings.Contains(f.Summary+f.Action, "{") {
				t.Errorf("a placeholder is left: %+v", f)
			}
		}
		if got := strings.Join(got, ", "); got != tt.want {
			t.Errorf("leader %+v, follower %+v: got %q, want %q", tt.leader, tt.follower, got, tt.want)
		}
	}
}
