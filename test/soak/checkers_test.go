package soak

import (
	"encoding/xml"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/test/harness"
)

// story writes a history of the client "c" in virtual time.
type story struct{ *journal }

func tell(t *testing.T, history func(*testing.T, story)) {
	synctest.Test(t, func(t *testing.T) { history(t, story{newJournal([]string{"c"})}) })
}

// send sends message n of a kind, and returns its delivery.
func (s story) send(k kind, n int) harness.Delivery {
	time.Sleep(time.Millisecond)
	m, r := stream{"c", k}.message(0, n)
	s.sending(stream{"c", k}, m)
	s.acknowledged(m.ID)
	return harness.Delivery{Group: r.Topic, Body: r.Body}
}

func (s story) deliver(after time.Duration, all ...harness.Delivery) {
	time.Sleep(after)
	for _, d := range all {
		s.delivered(d)
	}
}

func failing(d harness.Delivery) harness.Delivery {
	d.Fails = true
	return d
}

// expect fails the test unless err contains want, or is nil if want is empty.
func expect(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Errorf("found %v, want %q", err, want)
	}
}

func TestBrokenHistoriesFail(t *testing.T) {
	const rolledBack = 2
	for _, c := range []struct {
		name, want string
		history    func(s story)
	}{
		{"retries and duplicates", "", func(s story) {
			a, b := s.send(ordered, 0), s.send(ordered, 1)
			s.deliver(0, failing(a), a, b, a)
		}},
		{"a message overtakes a failed one", "before it was done", func(s story) {
			a, b := s.send(ordered, 0), s.send(ordered, 1)
			s.deliver(0, failing(a), b, a)
		}},
		{"a message is missing", "never got", func(s story) { s.send(plain, 0) }},
		{"a retry is missing", "failed at", func(s story) { s.deliver(0, failing(s.send(plain, 0))) }},
		{"a commit is missing", "never got", func(s story) { s.send(transactional, 0) }},
		{"a rollback stays away", "", func(s story) { s.send(transactional, rolledBack); s.deliver(time.Hour) }},
		{"a rollback arrives", "never committed", func(s story) { s.deliver(0, s.send(transactional, rolledBack)) }},
		{"a delay is cut short", "early", func(s story) { s.deliver(time.Second, s.send(delayed, 0)) }},
		{"a delay is no wait", "", func(s story) { s.deliver(64*time.Second, s.send(delayed, 0)) }},
		{"a message is late", "not delivered within", func(s story) { s.deliver(64*time.Second, s.send(plain, 0)) }},
		{"a message is overdue", "processed never", func(s story) { s.send(plain, 0); s.deliver(time.Hour) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			tell(t, func(t *testing.T, s story) {
				c.history(s)
				expect(t, errors.Join(s.broken(time.Minute), s.missing()), c.want)
			})
		})
	}
}

func TestHealingNeedsANewMessageInEveryStream(t *testing.T) {
	tell(t, func(t *testing.T, s story) {
		old := s.send(plain, 0)
		fault := s.now()
		s.deliver(time.Minute, old, s.send(ordered, 0), s.send(delayed, 0), s.send(transactional, 0))
		fresh := s.send(plain, 1)
		expect(t, s.flowsSince(fault), "c-plain delivers no new messages")

		s.deliver(0, fresh)
		expect(t, s.flowsSince(fault), "")
	})
}

func TestEveryStreamNeedsARetryAndFewDuplicates(t *testing.T) {
	tell(t, func(t *testing.T, s story) {
		for _, k := range kinds {
			expect(t, s.judgeRedeliveries(), "no listener of c-"+k.name)
			d := s.send(k, 0)
			s.deliver(time.Minute, failing(d), d)
		}
		expect(t, s.judgeRedeliveries(), "")

		d := s.send(plain, 1)
		s.deliver(0, d, d)
		expect(t, s.judgeRedeliveries(), "c-plain has 1 duplicates of 2")
	})
}

func TestOnlyLastingGrowthFails(t *testing.T) {
	for _, c := range []struct {
		name, want string
		count      int
		value      func(i int) int
	}{
		{"a leak", "grows", 100, func(i int) int { return 300 + 2*i }},
		{"a cache fills", "", 100, func(i int) int { return 100 * min(i, 25) }},
		{"a peak at the end", "", 100, func(i int) int { return 300 + 1000*(i/95) }},
		{"few samples", "read only 3 times", 3, func(int) int { return 300 }},
		{"no samples", "no gauge", 0, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := samples{}
			g := gauge{"broker", "go_goroutines"}
			for i := range c.count {
				s[g] = append(s[g], float64(c.value(i)))
			}

			_, err := s.judge()
			expect(t, err, c.want)
		})
	}
}

func TestTheReportOfALongRunIsShort(t *testing.T) {
	tell(t, func(t *testing.T, s story) {
		s.deliver(198*time.Second, s.send(ordered, 0), s.send(ordered, 1))
		for n := 2; n < 7200; n++ {
			s.deliver(time.Second, s.send(ordered, n))
		}
		steps := []period{{name: "cut", to: 10 * time.Second}, {name: "wipe", from: time.Hour, to: 2 * time.Hour}}

		if got := s.longWaits(steps); !strings.HasPrefix(got, "- 198 s, during [cut]: c-ordered/0/0,") || strings.Count(got, "\n") != 1 {
			t.Errorf("the long waits are:\n%s", got)
		}
		if got := s.table(); !strings.Contains(got, "| c-ordered | 7200 | 0 | 0 | 1000 ms | 198 s |") {
			t.Errorf("the table is:\n%s", got)
		}

		picture := string(s.picture(steps))
		harness.Must(t, xml.Unmarshal([]byte(picture), new(struct{})))
		if len(picture) > 16<<10 || !strings.Contains(picture, "A: cut") || !strings.Contains(picture, ">150 s<") {
			t.Errorf("the picture has %d bytes:\n%s", len(picture), picture)
		}
	})
}
