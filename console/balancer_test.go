package console

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestABalancerKeepsSessionsThroughElectionsAndDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &member{status: leading()}
		m.status.NameServers = map[string]string{"a:1": "refused"}
		var told string
		handler := New(Options{Brokers: []Member{m}, BalancerTold: func(group string) { told += group }}).Handler()
		for _, step := range []struct {
			name             string
			after            time.Duration
			serving, leaving bool
			want             int
		}{
			{"starting", 0, false, false, 503},
			{"serving", 0, true, false, 200},
			{"in an election", electionGrace - 1, false, false, 200},
			{"cut off", 1, false, false, 503},
			{"drained", time.Hour, true, true, 404},
			{"drained and cut off", electionGrace, false, true, 503},
		} {
			<-time.After(step.after)
			m.status.Serving, m.status.Leaving = step.serving, step.leaving
			for query, want := range map[string]int{"": step.want, "&group=RaftNode00": step.want, "&group=other": 503} {
				if got, _ := get(t, handler, "/readyz?balancer"+query); got != want {
					t.Errorf("%s, %q: %d, want %d", step.name, query, got, want)
				}
			}
		}
		if told != "RaftNode00" {
			t.Errorf("the process has heard of %q, want only the one 404 for its broker group", told)
		}
	})
}
