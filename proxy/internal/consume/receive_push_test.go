package consume

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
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

// An instance works through a backlog, and is refilled whenever it has room.
func TestAQuickInstanceGetsFullAnswersAndNoListenerIsIdle(t *testing.T) {
	for _, c := range []struct {
		listeners, leastAnswer int
		job                    time.Duration
	}{
		{20, 400, 5 * time.Millisecond},
		{20, 40, 50 * time.Millisecond},
		{200, 100, 100 * time.Millisecond},
		{200, 1, 200 * time.Millisecond},
		{200, 1, 240 * time.Millisecond},
	} {
		r, now := renewals{held: map[lease]*renewal{}}, time.Now()
		pause := c.job/time.Duration(c.listeners) + 1
		var taken, finished int64
		for step := range 5000 {
			now = now.Add(pause)
			delete(r.held, lease{receipt: protocol.Receipt{QueueOffset: finished}})
			finished = min(finished+1, taken)
			r.window.finish(c.job, true, len(r.held), now)
			room, _ := r.roomLocked(now, true)
			if isSteady := step > 2000; isSteady && (len(r.held) < c.listeners || (room > 0 && room < c.leastAnswer)) {
				t.Fatalf("%+v: it holds %d messages and gets %d", c, len(r.held), room)
			}
			for range room {
				r.held[lease{receipt: protocol.Receipt{QueueOffset: taken}}] = nil
				taken++
			}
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
		r, now := renewals{receives: map[*pushAnswer]time.Time{{}: {}}}, time.Now()
		for range finished {
			r.window.finish(time.Millisecond, true, 0, now)
		}
		if g, _ := r.share(&pushAnswer{wanted: PrefetchMax}, now); g.wait != want {
			t.Errorf("after %d messages: %+v, want a wait of %v", finished, g, want)
		}
	}
}
