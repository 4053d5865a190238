package bench

import (
	"fmt"
	"strings"
	"testing"
)

func TestSeveralReportsASideAreCompared(t *testing.T) {
	withRates := func(rates ...float64) (all []*Report) {
		for _, rate := range rates {
			all = append(all, &Report{Runs: []Run{{Name: "e2e", Streams: []Stream{{Rate: rate}}, Checks: &Checks{}}}})
		}
		return all
	}
	searches := func(capacities ...float64) []*Report {
		all := withRates(capacities...)
		for i, r := range all {
			r.Search = &Search{Best: capacities[i]}
			r.Runs[0].Name, r.Runs[0].Settings.Rate = fmt.Sprint("e2e rate", capacities[i]), capacities[i]
		}
		return all
	}
	steady, lossy, renamed := withRates(99, 100, 101), withRates(99, 100, 101), withRates(100)
	lossy[1].Runs[0].Checks.Lost = 2
	unchecked := withRates(99, 100, 101)
	unchecked[2].Runs[0].Checks = nil
	renamed[0].Runs[0].Name = "produce"
	for _, c := range []struct {
		a, b            []*Report
		condition, want string
	}{
		{steady, withRates(198, 199, 200, 201, 202), "rate<-5%", "rate 100 (99–101) 200 (198–202) +100.0% B is better: 2.0 times the rate"},
		{steady, withRates(50, 100, 102), "rate<-5%", "rate 100 (99–101) 100 (50–102) +0.0% no difference"},
		{steady, withRates(50, 51, 102), "rate<-5%", "-49.0% FAILED: rate<-5%"},
		{steady, withRates(200), "rate<-5%", "200 +100.0% too few rounds to tell"},
		{steady, lossy, "lost>0", "lost 0 2 (0–2) from 0 FAILED: lost>0"},
		{steady, unchecked, "lost>0", "FAILED: lost>0: not measured in every round of B"},
		{steady, renamed, "rate<-5%", "rate 100 (99–101) - - FAILED: rate<-5%: not measured in B"},
		{searches(99, 100, 101), searches(49, 50, 51), "lost>0", "e2e find-max capacity 100 (99–101) 50 (49–51) -50.0% A is better"},
	} {
		condition, err := ParseCondition(c.condition)
		if err != nil {
			t.Fatal(err)
		}
		all, _ := CompareRounds(c.a, c.b, []Condition{condition})
		var table strings.Builder
		err = WriteDifferences(&table, all)
		if err != nil || !strings.Contains(strings.Join(strings.Fields(table.String()), " "), c.want) {
			t.Errorf("want %q, got %v and:\n%s", c.want, err, &table)
		}
	}
}
