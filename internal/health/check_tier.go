package health

import (
	"slices"
	"time"
)

const (
	// TierFailingAfter is how long a member may have a problem with the object store. Short outages do no harm.
	TierFailingAfter = 5 * time.Minute
	// TierBehindAfter is how long a snapshot point may wait for its upload.
	TierBehindAfter = 30 * time.Minute
	// TierIntervalsHigh is 80 % of the intervals that an archive is designed for.
	TierIntervalsHigh = 80_000
)

// Tier is a member's view of the second tier. broker.TierStatus documents the fields.
type Tier struct {
	State         string // "" without a tier
	Problem       string
	Failing, Lag  time.Duration
	DamagedObject string // the name of one, or ""
	Intervals     int
}

func checkTier(g *Group) (found []Finding) {
	if !slices.ContainsFunc(g.Members, func(m Member) bool { return m.Tier.State != "" }) {
		return nil
	}

	for _, m := range g.Members {
		find := func(r *Rule, detail string, more ...string) {
			found = append(found, r.Find(append(more, "node", m.Node, "group", g.Name)...).withDetail(detail))
		}
		switch t := m.Tier; {
		case t.State == "not_configured", t.State == "" && m.Serving: // before it serves, a member may not know yet
			find(TierNotConfigured, "")
		case t.State == "misplaced":
			find(TierMisplaced, t.Problem)
		case t.State == "fenced":
			find(TierFenced, t.Problem)
		case t.Problem != "" && t.Failing >= TierFailingAfter:
			find(TierFailing, t.Problem, "seconds", number(int64(t.Failing/time.Second)))
		}
		if m.Tier.DamagedObject != "" {
			find(TierDamaged, m.Tier.DamagedObject)
		}
	}

	if l := g.Leader; l != nil && l.Tier.Lag > TierBehindAfter {
		found = append(found, TierBehind.Find("group", g.Name, "seconds", number(int64(l.Tier.Lag/time.Second))))
	}
	if l := g.Leader; l != nil && l.Tier.Intervals > TierIntervalsHigh {
		found = append(found, TierLarge.Find("group", g.Name, "count", number(int64(l.Tier.Intervals))))
	}
	return found
}
