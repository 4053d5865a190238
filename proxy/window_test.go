package proxy

import (
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/consume"
)

// Failed messages occupy no listener, whether they wait in the broker or in an instance that retries by itself.
func TestFailingMessagesDoNotSlowAnotherMessageGroup(t *testing.T) {
	for i, failing := range []int{0, 15 * consume.DefaultListeners, 0, 3 * consume.DefaultListeners} {
		work := func(job int) (time.Duration, bool) { return 10 * time.Millisecond, job >= failing }
		withTeam(t, true, work, func(t *testing.T, w *team) {
			w.StartedBefore011 = i >= 2
			w.offer(failing)
			w.join(consume.DefaultListeners)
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
	for ordered, most := range map[bool]int{false: 2 * consume.DefaultListeners, true: 2 * consume.DefaultListeners} {
		withTeam(t, ordered, func(int) (time.Duration, bool) { return 4 * time.Minute, true }, func(t *testing.T, w *team) {
			w.offer(300)
			w.join(consume.DefaultListeners)
			for range 10 {
				pass(59 * time.Second)
				if held := w.heldByFirst(); held > most {
					t.Fatalf("ordered %t: it holds %d jobs, want at most %d", ordered, held, most)
				}
			}
		})
	}
}

func TestAFullWindowIsProbedAfterTwiceAsLongEachTime(t *testing.T) {
	withTeam(t, false, func(int) (time.Duration, bool) { return time.Hour, true }, func(t *testing.T, w *team) {
		w.offer(100)
		w.join(consume.DefaultListeners)
		began := time.Now()
		for probes := 3; probes < 9; probes++ {
			pass(time.Until(began.Add(1500 * time.Millisecond << probes))) // halfway between two probes
			if held := w.heldByFirst(); held != consume.DefaultListeners+probes {
				t.Fatalf("after %v it holds %d messages, want %d probes", time.Since(began), held, probes)
			}
		}
	})
}

func TestLongJobsDoNotStopAnInstanceWithIdleListeners(t *testing.T) {
	work := func(job int) (time.Duration, bool) {
		if job < consume.DefaultListeners {
			return time.Hour, true
		}
		return 0, true
	}
	for _, ordered := range []bool{false, true} {
		withTeam(t, ordered, work, func(_ *testing.T, w *team) {
			w.join(64)
			pass(5 * time.Second)
			w.offer(consume.DefaultListeners)
			pass(25 * time.Second)
			w.offer(100)
			w.startAll(3 * time.Second)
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
			w.join(consume.DefaultListeners)
			pass(before + 5*time.Second)
			w.offer(failing)
			pass(time.Second)
			w.offer(1)
			w.startAll(time.Second)
		})
	}
}

func TestOnlyTheFirstBurstStartsSlowlyAndNoneWithTheSetting(t *testing.T) {
	const listeners, jobTime = 200, 8 * time.Second
	for setting, rounds := range map[int][]time.Duration{0: {4, 1, 1}, listeners: {1, 1, 1}} {
		withTeam(t, false, func(int) (time.Duration, bool) { return jobTime, true }, func(t *testing.T, w *team) {
			w.setListeners(setting)
			in := w.join(listeners)
			for burst, want := range rounds {
				if burst == 2 { // a deployment
					in.Close()
					w.join(listeners)
				}
				pass(3 * time.Minute)
				w.offer(listeners)
				pass(want*jobTime + time.Second)
				if finished := w.Report().Finished; finished[len(finished)-1] != listeners {
					t.Errorf("setting %d, burst %d: %v jobs are finished after %d rounds", setting, burst, finished, want)
				}
			}
		})
	}
}

// The consumer reports each failure, with the delay of its policy. Only that of the last attempt is not waited for.
func TestAnOrderedMessageKeepsItsDelaysAndThenBecomesADeadLetterAtOnce(t *testing.T) {
	var began []time.Time
	work := func(job int) (time.Duration, bool) {
		began = append(began, time.Now())
		return 0, job > 0
	}
	withTeam(t, true, work, func(t *testing.T, w *team) {
		app, key := w.cluster.dial(0), "key"
		for i := range 2 {
			m := newMessage("T", fmt.Sprint(i), func(s *pb.SystemProperties) { s.MessageType, s.MessageGroup = pb.MessageType_FIFO, &key })
			m.Body = fmt.Append(nil, i)
			send(t, app, m, pb.Code_OK)
		}
		w.join(1)
		pass(time.Minute)
		dead := w.cluster.sim.Groups[0].Leader().Broker().Inspector().Consumer("g").DeadLetters
		if len(began) != 3 || began[1].Sub(began[0]).Truncate(time.Second) != 10*time.Second || began[2].Sub(began[1]) > 100*time.Millisecond || dead != 1 {
			t.Errorf("attempts at %v, %d dead letters", began, dead)
		}
	})
}

// Go's lite push consumer chooses its invisibility timeout.
func TestAPushConsumerWithoutRenewalsHasAWindow(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createParent()
		c.bind("g")
		app := c.dial(0)
		l := newLiteClient(t, app, "push", pb.ClientType_LITE_PUSH_CONSUMER)
		l.pushes = false
		for i := range 2 * consume.DefaultListeners {
			sendLite(t, app, fmt.Sprint(i), fmt.Sprint("m", i))
			l.subscribe(fmt.Sprint(i))
		}
		if held := len(l.receive()) + len(l.receive()); held != consume.DefaultListeners+1 {
			t.Errorf("it holds %d messages, want %d and one probe", held, consume.DefaultListeners)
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
