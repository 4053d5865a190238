package proxy

import (
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// An ordered consumer keeps the messages that have failed, but they occupy no listener.
func TestFailingMessagesDoNotSlowAnotherMessageGroup(t *testing.T) {
	for _, failing := range []int{0, 3 * defaultListeners} {
		work := func(job int) (time.Duration, bool) { return 10 * time.Millisecond, job >= failing }
		withTeam(t, true, work, func(t *testing.T, w *team) {
			w.offer(failing)
			w.join(defaultListeners)
			pass(time.Minute)
			const count = 100
			app, key := w.cluster.dial(0), "healthy"
			for i := range count {
				m := newMessage("T", fmt.Sprint(i), func(s *pb.SystemProperties) { s.MessageType, s.MessageGroup = pb.MessageType_FIFO, &key })
				m.Body = fmt.Append(nil, failing+i)
				send(t, app, m, pb.Code_OK)
			}
			pass(3 * time.Second)
			if finished := w.Report().Finished[0]; finished != count {
				t.Errorf("beside %d failing messages, %d of %d others are finished", failing, finished, count)
			}
		})
	}
}

func TestAnInstanceWithLongJobsLeavesMostOfABacklog(t *testing.T) {
	for ordered, most := range map[bool]int{false: 2 * defaultListeners, true: 4 * defaultListeners} {
		withTeam(t, ordered, func(int) (time.Duration, bool) { return 4 * time.Minute, true }, func(t *testing.T, w *team) {
			w.offer(300)
			w.join(defaultListeners)
			for range 10 {
				pass(59 * time.Second)
				if held := w.heldByFirst(); held > most {
					t.Fatalf("ordered %t: it holds %d jobs, want at most %d", ordered, held, most)
				}
			}
		})
	}
}

func TestFailingMessagesLetOthersThroughWhateverCameBefore(t *testing.T) {
	for before, failing := range map[time.Duration]int{0: 100, 5 * time.Minute: 40} {
		work := func(job int) (time.Duration, bool) {
			if job == 0 {
				return before, true
			}
			return 0, job > failing
		}
		withTeam(t, true, work, func(_ *testing.T, w *team) {
			w.offer(1)
			w.join(defaultListeners)
			pass(before + 5*time.Second)
			w.offer(failing)
			pass(time.Second)
			w.offer(1)
			w.startAll(stallMin + time.Duration(failing-defaultListeners+2)*time.Second)
		})
	}
}

// Only a message that started at once and was not overtaken tells how long jobs take.
func TestALongJobNeverMakesAnInstanceQuick(t *testing.T) {
	for name, before := range map[string]struct{ failed, foreign int }{
		"the first message":                 {},
		"after a window of failures":        {failed: defaultListeners},
		"beside a message of another proxy": {foreign: 1},
	} {
		for took, wantsMore := range map[time.Duration]bool{time.Second: true, 4 * time.Minute: false} {
			var w window
			began := time.Now()
			for range before.failed {
				w.deliver(began)
			}
			job, now := w.deliver(began), began.Add(took)
			for range failingMax {
				w.deliver(began)
			}
			for range before.foreign {
				w.finishForeign(now)
			}
			w.finish(job, began, now)
			if at, _ := w.nextProbe(true); (at.Sub(now) <= stallMin) != wantsMore {
				t.Errorf("%s, a job of %v: a full window gets more after %v", name, took, at.Sub(now))
			}
		}
	}
}

// Go's lite push consumer chooses its invisibility timeout.
func TestAPushConsumerWithoutRenewalsHasAWindow(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		app := c.dial(0)
		l := newLiteClient(t, app, "push", pb.ClientType_LITE_PUSH_CONSUMER)
		l.pushes = false
		for i := range 2 * defaultListeners {
			sendLite(t, app, fmt.Sprint(i), fmt.Sprint("m", i))
			l.subscribe(fmt.Sprint(i))
		}
		if held := len(l.receive()) + len(l.receive()); held != defaultListeners {
			t.Errorf("it holds %d messages, want %d", held, defaultListeners)
		}
		for began := time.Now(); time.Since(began) < 2*time.Minute; {
			for _, m := range l.receive() {
				if time.Since(began) > time.Minute {
					l.ack(m)
				}
				if m.SystemProperties.GetDeliveryAttempt() == 2 {
					return
				}
			}
		}
		t.Error("no message came again after its invisibility timeout")
	})
}
