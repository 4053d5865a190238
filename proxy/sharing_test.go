package proxy

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/cespare/xxhash/v2"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/grpcapp"
)

// team is consumer group g, which works on numbered jobs from topic T.
type team struct {
	grpcapp.Team
	cluster   *cluster
	instances []*grpcapp.Client
	jobs      int
}

func (c *cluster) createGroup(ordered bool, retries int32, topics ...string) {
	group := protocol.DefaultSubscriptionGroupConfig("g")
	group.ConsumeMessageOrderly, group.RetryMaxTimes = ordered, retries
	c.sim.Must(c.admin.Admin().CreateGroup(c.sim.Ctx, "c", group))
	for _, topic := range topics {
		c.sim.Must(c.admin.Admin().CreateTopicAt(c.sim.Ctx, hostOf(0)+":10911", client.TopicSpec{Name: topic}))
	}
}

func withTeam(t *testing.T, ordered bool, work func(job int) (time.Duration, bool), test func(*testing.T, *team)) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		c.createGroup(ordered, 1, "T")
		w := &team{cluster: c, Team: grpcapp.Team{Group: "g", Topic: "T", Ordered: ordered, Work: func(job string) (time.Duration, bool) {
			number, _ := strconv.Atoi(job)
			return work(number)
		}}}
		defer func() {
			for _, in := range w.instances {
				in.Close()
			}
		}()
		test(t, w)
	})
}

func (w *team) setListeners(n int) {
	group := protocol.DefaultSubscriptionGroupConfig("g")
	group.ConsumeMessageOrderly, group.Attributes = w.Ordered, map[string]string{"+" + topicattr.AttributeListeners: strconv.Itoa(n)}
	w.cluster.sim.Must(w.cluster.admin.Admin().CreateGroup(w.cluster.sim.Ctx, "c", group))
}

func (w *team) join(listeners int) *grpcapp.Client {
	o := grpcapp.Options{ID: fmt.Sprint("worker ", len(w.instances)), Endpoints: []string{hostOf(0) + ":8081"}, Dial: w.cluster.net.Host(appHost).Dial}
	in, err := w.Join(o, listeners)
	w.cluster.sim.Must(err)
	w.instances = append(w.instances, in)
	return in
}

// offer sends jobs all at once, each with a message group of its own.
func (w *team) offer(count int) {
	producer := w.cluster.admin.NewProducer(client.ProducerOptions{Group: "planner"})
	var sends sync.WaitGroup
	for range count {
		job := strconv.Itoa(w.jobs)
		w.jobs++
		sends.Go(func() {
			m := &client.Message{Topic: "T", Body: []byte(job), Properties: map[string]string{message.PropertyShardingKey: job}}
			if _, err := producer.Send(w.cluster.sim.Ctx, m); err != nil {
				w.cluster.t.Error(err)
			}
			w.Offer(job)
		})
	}
	sends.Wait()
}

// heldByFirst returns how many messages the first instance holds.
func (w *team) heldByFirst() int {
	r, err := w.cluster.admin.Admin().Running(w.cluster.sim.Ctx, "g", "worker 0")
	w.cluster.sim.Must(err)
	return int(*r.Held)
}

// startAll waits until no job waits, and checks how long any has waited beside an idle listener.
func (w *team) startAll(needlessMax time.Duration) {
	w.cluster.t.Helper()
	for began := time.Now(); w.Waiting() > 0 && time.Since(began) < 20*time.Minute; {
		pass(100 * time.Millisecond)
	}
	r := w.Report()
	w.cluster.t.Logf("%+v", r)
	if r.NeedlessWait > needlessMax || w.Waiting() > 0 {
		w.cluster.t.Errorf("jobs waited for %v beside an idle listener, want at most %v; %d still wait", r.NeedlessWait, needlessMax, w.Waiting())
	}
}

func TestNoJobWaitsLongBesideAnIdleListener(t *testing.T) {
	race.SkipLong(t)
	each := func(d time.Duration) func(int) (time.Duration, bool) {
		return func(int) (time.Duration, bool) { return d, true }
	}
	changeAt := func(first int, before, after time.Duration) func(int) (time.Duration, bool) {
		return func(job int) (time.Duration, bool) {
			if job < first {
				return before, true
			}
			return after, true
		}
	}
	uneven := func(job int) (time.Duration, bool) {
		return time.Duration(xxhash.Sum64String(strconv.Itoa(job)) % uint64(4*time.Second)), true
	}
	burst := func(jobs int) func(*team) {
		return func(w *team) {
			for range 4 {
				w.join(consume.DefaultListeners)
			}
			pass(time.Second)
			w.offer(jobs)
		}
	}
	scaleOut := func(w *team) {
		w.offer(500)
		w.join(consume.DefaultListeners)
		pass(15 * time.Second)
		w.join(consume.DefaultListeners)
		w.join(consume.DefaultListeners)
	}
	manyListeners := func(w *team) {
		w.offer(800)
		w.join(150)
	}
	for _, tt := range []struct {
		name string
		work func(job int) (time.Duration, bool)
		load func(*team)
		want time.Duration
	}{
		{"a burst of short jobs", each(200 * time.Millisecond), burst(600), 1500 * time.Millisecond},
		{"a burst of long jobs with listeners to spare", each(time.Minute), burst(40), time.Second},
		{"instances join during a backlog", each(2 * time.Second), scaleOut, 5 * time.Second},
		{"instances join during a backlog of long jobs", each(20 * time.Second), scaleOut, 41 * time.Second},
		{"instances join during a backlog of uneven jobs", uneven, scaleOut, 6 * time.Second},
		{"an instance has many listeners", each(5 * time.Second), manyListeners, 16 * time.Second},
		{"an instance has many listeners and uneven jobs", uneven, manyListeners, 6 * time.Second},
		{"an instance has many listeners, and every tenth job is slow", func(job int) (time.Duration, bool) {
			return time.Duration(max(1-job%10, 0))*8*time.Second + 5*time.Millisecond, true
		}, manyListeners, time.Second},
		{"jobs become slow", changeAt(200, 0, 5*time.Second), func(w *team) {
			burst(200)(w)
			pass(2 * time.Second)
			w.offer(240)
		}, 11 * time.Second},
		{"one instance is stuck, and jobs trickle in", changeAt(20, time.Hour, 0), func(w *team) {
			w.offer(20)
			w.join(consume.DefaultListeners)
			pass(consume.PollMax + time.Second)
			w.join(consume.DefaultListeners)
			for range 30 {
				pass(730 * time.Millisecond)
				w.offer(1)
			}
		}, time.Second},
		{"many jobs keep failing", func(job int) (time.Duration, bool) { return 0, job%3 > 0 }, burst(400), time.Second},
		{"a whole window of jobs keeps failing", func(job int) (time.Duration, bool) { return 0, job >= 30 }, func(w *team) {
			w.offer(30)
			w.join(consume.DefaultListeners)
			pass(time.Second)
			w.offer(100)
		}, time.Second},
	} {
		for _, ordered := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, ordered %t", tt.name, ordered), func(t *testing.T) {
				withTeam(t, ordered, tt.work, func(_ *testing.T, w *team) {
					tt.load(w)
					w.startAll(tt.want)
				})
			})
		}
	}
}

func TestOperatorsSeeWhatAnInstanceHolds(t *testing.T) {
	withTeam(t, false, func(int) (time.Duration, bool) { return time.Hour, true }, func(t *testing.T, w *team) {
		w.offer(100)
		w.join(consume.DefaultListeners)
		pass(time.Second)
		if r, err := w.cluster.admin.Admin().Running(t.Context(), "g", "worker 0"); err != nil || r.Held == nil || *r.Held != consume.DefaultListeners {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

func TestBrokersKnowWhetherAllInstancesAreFull(t *testing.T) {
	withTeam(t, false, func(int) (time.Duration, bool) { return 2 * time.Minute, true }, func(t *testing.T, w *team) {
		check := func(when string, want bool) {
			t.Helper()
			pass(protocol.SilenceMax)
			samples := broker.NewSampler(w.cluster.sim.Groups[0].Leader().Broker()).Sample().Consumers
			if got := slices.ContainsFunc(samples, func(c broker.ConsumerSample) bool { return c.Name == "g" && c.Full }); got != want {
				t.Errorf("%s: full is %t", when, got)
			}
		}
		w.offer(consume.DefaultListeners + 5)
		w.join(consume.DefaultListeners)
		check("one instance and a backlog", true)
		w.join(consume.DefaultListeners)
		check("a second instance has taken the rest", false)
	})
}

func TestAFullInstanceGetsNothingMoreAndIsReportedIfItFinishesNothing(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		withTeam(t, ordered, func(int) (time.Duration, bool) { return time.Hour, true }, func(t *testing.T, w *team) {
			w.setListeners(consume.DefaultListeners)
			w.offer(100)
			w.join(consume.DefaultListeners)
			for after, want := range []int{0, 1, 1} {
				pass(protocol.StallTime - time.Minute)
				events := slices.DeleteFunc(w.cluster.events(), func(e *state.Event) bool { return e.Kind != broker.EventConsumerStalled })
				if held := w.heldByFirst(); held != consume.DefaultListeners || len(events) != want || (want > 0 && events[0].Fields["client"] != "worker 0") {
					t.Errorf("ordered %t, look %d: it holds %d messages, with the events %v", ordered, after, held, events)
				}
			}
		})
	}
}

func (c *cluster) events() []*state.Event { return c.sim.Groups[0].Leader().Broker().State().Events(0) }

func TestJobsRunSideBySideAfterCrashesThatTheyDidNotCause(t *testing.T) {
	withTeam(t, false, func(int) (time.Duration, bool) { return 30 * time.Second, true }, func(t *testing.T, w *team) {
		w.cluster.createGroup(false, 16)
		w.offer(consume.DefaultListeners)
		for range 2 {
			in := w.join(consume.DefaultListeners)
			pass(5 * time.Second)
			in.Close()
			pass(time.Minute)
		}
		w.join(consume.DefaultListeners)
		pass(35 * time.Second)
		if finished := w.Report().Finished[2]; finished != consume.DefaultListeners {
			t.Errorf("%d of %d jobs are finished", finished, consume.DefaultListeners)
		}
	})
}

// The other jobs take longer than the process survives beside job 0.
func TestOnlyTheMessageThatKillsItsConsumersBecomesADeadLetter(t *testing.T) {
	for retries, ordered := range []bool{true, false, true, false} {
		var kills atomic.Bool
		work := func(job int) (time.Duration, bool) {
			kills.CompareAndSwap(false, job == 0)
			return 3 * time.Second, true
		}
		withTeam(t, ordered, work, func(t *testing.T, w *team) {
			w.cluster.createGroup(ordered, int32(retries))
			w.offer(12)
			in := w.join(consume.DefaultListeners)
			for range 500 {
				pass(time.Second)
				if kills.Swap(false) {
					in.Close()
					in = w.join(consume.DefaultListeners)
				}
			}
			finished := 0
			for _, n := range w.Report().Finished {
				finished += n
			}
			req := receiveOf(message.DLQTopic("g"), time.Minute)
			req.Group = &pb.Resource{Name: "inspector"}
			_, dead := receives(t, w.cluster.dial(0), req)
			isCulprit := slices.EqualFunc(dead, []string{"0"}, func(m *pb.Message, job string) bool { return string(m.Body) == job })
			if crashes := len(w.instances) - 1; crashes != retries+3 || finished != 11 || !isCulprit {
				t.Errorf("%d retries: %d crashes, %d jobs finished, dead letters %v", retries, crashes, finished, dead)
			}
		})
	}
}
