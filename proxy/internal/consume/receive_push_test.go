package consume

import (
	"testing"
	"time"
)

func TestOnlyABacklogFillsTheRoomBeyondTheIdleListeners(t *testing.T) {
	for hasBacklog, want := range map[bool]int{false: DefaultListeners, true: DefaultListeners + 15} {
		var r renewals
		now := time.Now()
		for range 15 {
			r.window.finish(time.Second, true, 0, now)
		}
		if room, waits := r.roomLocked(now, hasBacklog); room != want || waits == hasBacklog {
			t.Errorf("backlog %t: room for %d, and waiting is %t", hasBacklog, room, waits)
		}
	}
}

func TestTheWindowCoversTheTimeThatAFetchTakes(t *testing.T) {
	for fetch, want := range map[time.Duration]int{0: 25, 50 * time.Millisecond: 25, 200 * time.Millisecond: 60, time.Minute: 150} {
		var w window
		now := time.Now()
		w.noteFetch(fetch)
		for range 200 {
			now = now.Add(10*time.Millisecond + time.Microsecond)
			w.finish(200*time.Millisecond, true, 0, now)
		}
		if got := w.size(now) - DefaultListeners; got != want {
			t.Errorf("with a fetch of %v, %d messages count as just finished, want %d", fetch, got, want)
		}
	}
}

func TestAListenerIsFreeBeforeTheBrokerHasStoredItsOutcome(t *testing.T) {
	r := renewals{held: map[lease]*renewal{{}: {answer: &pushAnswer{assignment: assignment{topic: "T"}}}}, settled: map[assignment]time.Time{}}
	check := func(when string, load, held int) {
		t.Helper()
		if got := r.loadLocked(time.Now()); got != load || r.count() != held {
			t.Errorf("%s: a load of %d and %d renewals, want %d and %d", when, got, r.count(), load, held)
		}
	}
	check("delivered", 1, 1)
	r.finish(lease{})
	r.finish(lease{})
	check("acknowledged twice", 0, 1)
	r.settle(lease{})
	r.held[lease{topic: "next"}] = &renewal{}
	check("stored, and the next one delivered", 1, 1)
}

func TestRoomFromFinishedMessagesIsNotKeptForALaterBurst(t *testing.T) {
	for finished, want := range map[int]time.Duration{0: PollMax, 5: PollMax, 500: lookBack} {
		r, now := renewals{receives: 1}, time.Now()
		for range finished {
			r.window.finish(time.Millisecond, true, 0, now)
		}
		if g, _ := r.share(&pushAnswer{wanted: PrefetchMax}, now); g.wait != want {
			t.Errorf("after %d messages: %+v, want a wait of %v", finished, g, want)
		}
	}
}
