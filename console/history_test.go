package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/quick"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/raftlog"
)

// A member that was restarted half an hour ago shows what another one saw before, and its own since.
func TestOtherMembersFillTheGaps(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	every := func(pace time.Duration, from, to time.Duration, lag int64) (all []broker.LagPoint) {
		for ago := from; ago > to; ago -= pace {
			all = append(all, broker.LagPoint{At: now.Add(-ago), Lag: lag})
		}
		return all
	}
	own := every(time.Minute, 30*time.Minute, 0, 1)
	other := append(every(15*time.Minute, 7*24*time.Hour, time.Hour, 2), every(time.Minute, 59*time.Minute+20*time.Second, 0, 2)...)
	joined := mergeHistories(own, [][]broker.LagPoint{other, nil}, now)
	ofOwn := 0
	for i, p := range joined {
		if p.Lag == 1 {
			ofOwn++
		}
		if i == 0 {
			continue
		}
		if gap := p.At.Sub(joined[i-1].At); gap <= 0 || gap > 2*sampleInterval(joined[i-1].At, now) {
			t.Errorf("%v lie between %v and the point before", gap, p.At)
		}
	}
	if ofOwn != len(own) || joined[0].At != other[0].At {
		t.Errorf("%d of %d own points are left, and the first is of %v", ofOwn, len(own), joined[0].At)
	}
}

// Clocks of members differ, and two others may have seen different things: the page shows neither a time to come, nor
// in turn the one and the other.
func TestThePastOfOthersIsByOurClock(t *testing.T) {
	status, ports := leading(), map[string]string{}
	status.Raft.Members = append(status.Raft.Members, raftlog.Member{ID: "n2@cc"})
	for lag, node := range []string{"n1", "n2"} {
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			now := time.Now().Add(10 * time.Minute)
			w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
			reply(w, http.StatusOK, []broker.LagPoint{{At: now.Add(-time.Minute), Lag: int64(lag)}})
		}))
		defer port.Close()
		ports[node] = strings.TrimPrefix(port.URL, "http://")
	}
	s := New(Options{Brokers: []Member{&member{status: status}}, AdminOf: func(_, node string) string { return ports[node] }})
	for range 20 {
		joined := mergeHistories(nil, s.handlers.consumers.peerHistories(t.Context(), nil, status.Name, "G"), time.Now())
		if len(joined) != 1 || joined[0].Lag != 0 || time.Since(joined[0].At) < 50*time.Second {
			t.Fatalf("%v by a clock that says %v", joined, time.Now())
		}
	}
}

func TestJoinedPointsAreInOrder(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	points := func(steps []uint16) (all []broker.LagPoint) {
		at := now.Add(-3 * time.Hour)
		for _, s := range steps {
			at = at.Add(time.Duration(s%900+1) * time.Second)
			all = append(all, broker.LagPoint{At: at})
		}
		return all
	}
	if err := quick.Check(func(a, b, c []uint16) bool {
		own := points(a)
		joined := mergeHistories(own, [][]broker.LagPoint{points(b), points(c)}, now)
		for i := 1; i < len(joined); i++ {
			if joined[i].At.Before(joined[i-1].At) {
				return false
			}
		}
		return len(joined) >= len(own)
	}, nil); err != nil {
		t.Error(err)
	}
}
