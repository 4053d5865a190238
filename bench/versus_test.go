package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (c *testCluster) setQuota(topic string, limits admin.QuotaLimits) {
	c.request(admin.CodeSetQuota, &admin.QuotaHeader{Subject: "Topic:" + topic, Limits: limits}, nil)
}

func (c *testCluster) request(code int32, header protocol.Header, body []byte) {
	operator, err := new(c.target()).connect(0)
	if err != nil {
		c.t.Fatal(err)
	}
	defer operator.Close()
	if err := admin.ChangeAll(c.t.Context(), operator, "", admin.Request(code, header, body)); err != nil {
		c.t.Fatal(err)
	}
}

// versus returns a comparison of the cluster with itself, in which quotas give the sides their capacities.
func (c *testCluster) versus(quotas [2]float64) *Versus {
	pause(c.t.Context(), 5*time.Second) // virtual; the feature level has risen then
	c.net.SetDefaultLatency(at(2))
	v := &Versus{Settings: VersusSettings{SLO: SLO{99, seconds(.1)}, Size: 64, Queues: 1, Rounds: 3, Trial: seconds(2), Backlog: 300}}
	for i, letter := range []string{"A", "B"} {
		v.Sides[i] = &Side{Letter: letter, Name: "<" + letter + ">", Target: c.target()}
		topic, _ := v.Sides[i].Topics()
		c.setQuota(topic, admin.QuotaLimits{admin.LimitSendMessages: quotas[i]})
	}
	return v
}

func TestVersusFindsADifferenceOnlyWhereThereIsOne(t *testing.T) {
	race.SkipLong(t)
	for name, tt := range map[string]struct {
		quotas [2]float64
		rounds int
	}{"equal": {[2]float64{20, 20}, 3}, "half": {[2]float64{40, 20}, 4}} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *testCluster) {
				v := c.versus(tt.quotas)
				v.Settings.Rounds = tt.rounds
				for _, side := range v.Sides {
					_, backlog := side.Topics()
					c.setQuota(backlog, admin.QuotaLimits{admin.LimitConsumeMessages: 100})
				}
				var table strings.Builder
				if err := errors.Join(v.Do(t.Context()), v.WriteTable(&table)); err != nil {
					t.Fatal(err)
				}
				t.Log(table.String())
				results, want := v.Results(), tt.quotas[0]/tt.quotas[1]
				if ratio := results[0].A.Median / results[0].B.Median; len(results) != 6 || ratio < .85*want || ratio > 1.15*want {
					t.Errorf("%d results, and the capacities have the ratio %.2f", len(results), ratio)
				}
				for i, r := range results {
					if differs := i == 0 && want > 1; (differs && r.Better != "A") || (!differs && r.Verdict != "no difference") {
						t.Errorf("%s: %s", r.Figure, r.Verdict)
					}
				}
			})
		})
	}
}

func TestVersusOutlivesAFailOver(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		v := c.versus([2]float64{30, 30})
		v.Settings.Rounds, v.Settings.Trial = 1, seconds(1)
		v.OnProgress = func(line string) {
			if strings.HasPrefix(line, "capacity      A") {
				c.kill(c.leader())
			}
		}
		v.Sides[1].Target.SecretKey = "a password"
		var page, asJSON strings.Builder
		if err := errors.Join(v.Do(t.Context()), v.WriteHTML(&page), v.WriteJSON(&asJSON)); err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]int{
			"<svg": 6, "too short for a verdict": 1, "3 replicas (a send waits for 2), sync flush": 2, "may have been cold": 1, "<A>": 0, "NaN": 0,
		} {
			if got := strings.Count(page.String(), text); got != want {
				t.Errorf("the page has %q %d times, want %d", text, got, want)
			}
		}
		if read := v.Sides[0].Drains[0].Backlog.Main().Messages; read != 300 || strings.Contains(asJSON.String(), "a password") {
			t.Errorf("%d messages were drained, or the report has the password", read)
		}
	})
}

func TestVersusEndsEarlyWithWhatItHas(t *testing.T) {
	for want, limit := range map[string]Duration{"interrupted": seconds(.1), "neither cluster meets p99=1ms": seconds(.001)} {
		inCluster(t, func(t *testing.T, c *testCluster) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			v := c.versus([2]float64{30, 30})
			v.Settings.SLO.Limit, v.Settings.Trial = limit, seconds(1)
			v.OnProgress = func(line string) {
				if strings.HasPrefix(line, "capacity 1/3  B") {
					time.AfterFunc(2*time.Second, interrupt)
				}
			}
			if err := v.Do(ctx); (err == nil) != (want == "interrupted") {
				t.Errorf("%s: %v", want, err)
			}
			var page strings.Builder
			if err := v.WriteHTML(&page); err != nil || !strings.Contains(page.String(), want) || len(v.Results()) != 1 || v.Results()[0].B.Rounds != 1 {
				t.Errorf("%s: %+v, %q, %v", want, v.Results(), v.Warnings(), err)
			}
		})
	}
}

// briefVersus returns a comparison of one round, which calls event after the line of progress that begins with after.
func (c *testCluster) briefVersus(after string, event func()) *Versus {
	v := c.versus([2]float64{20, 20})
	v.Settings.Rounds, v.Settings.Trial, v.Settings.Backlog = 1, seconds(1), 20
	v.OnProgress = func(line string) {
		if strings.HasPrefix(line, after) {
			event()
		}
	}
	return v
}

// refusedSends gives each send a request code that brokers do not know.
type refusedSends struct{ net.Conn }

func (c refusedSends) Write(b []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(b, []byte(`"code":310`), []byte(`"code":999`)))
}

// A cluster that begins to refuse all sends, as one with a full disk does, has not become slower.
func TestVersusEndsWhenAClusterRefusesAllSends(t *testing.T) {
	race.SkipLong(t)
	for _, phase := range []string{"capacity", "latency", "backlog"} {
		inCluster(t, func(t *testing.T, c *testCluster) {
			var v *Versus
			v = c.briefVersus(phase, func() {
				v.Sides[1].Target.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
					conn, err := v.Sides[0].Target.Dial(ctx, addr)
					return refusedSends{conn}, err
				}
			})
			if err := v.Do(t.Context()); err == nil || !strings.HasPrefix(v.Incomplete, phase+" of B (<B>): every send failed") {
				t.Errorf("%s: %v", phase, err)
			}
		})
	}
}

func TestAnInterruptedVersusReportsAFailedDeliveryCheck(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		v := c.briefVersus("capacity      A", func() {
			group := usualGroup((&Side{Letter: "B"}).Group())
			group.ConsumeEnable = false
			c.request(protocol.CodeUpdateAndCreateSubscriptionGroup, nil, group.Encode())
			time.AfterFunc(10*time.Second, interrupt)
		})
		if err := v.Do(ctx); err == nil || ctx.Err() == nil || !strings.Contains(v.Incomplete, "could not be checked") {
			t.Errorf("%q, %v", v.Incomplete, err)
		}
	})
}

func TestVersusDoesNotDrainWhatAKilledComparisonLeft(t *testing.T) {
	race.SkipLong(t)
	inCluster(t, func(t *testing.T, c *testCluster) {
		v := c.briefVersus("", func() {})
		_, backlog := v.Sides[0].Topics()
		c.do(Settings{Kind: Produce, Topic: backlog, Size: 1000, Queues: 1, Messages: 50})
		if err := v.Do(t.Context()); err != nil {
			t.Fatal(err)
		}
		if read := v.Sides[0].Drains[0].Backlog.Main(); read.Bytes != v.Settings.Backlog*int64(v.Settings.Size) {
			t.Errorf("drained %d messages with %d bytes", read.Messages, read.Bytes)
		}
	})
}

// The backlog does not hold the log, so retention may remove it.
func TestVersusWarnsOfABacklogThatWasNotRead(t *testing.T) {
	side := func(letter string, read int64) *Side {
		run := &Run{Streams: []Stream{{Messages: read, Seconds: 2}}}
		return &Side{Letter: letter, Drains: []Drain{{Backlog: run, Live: run}}}
	}
	v := Versus{Settings: VersusSettings{Backlog: 100}, Sides: [2]*Side{side("A", 99), side("B", 30)}}
	if got := v.Warnings(); len(got) != 1 || !strings.HasPrefix(got[0], "B: a drain read only 30 of the 100 messages") {
		t.Errorf("got %q", got)
	}
}

func TestRunsCreateTheConsumerGroupThatTheClusterDoesNot(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		pause(t.Context(), 5*time.Second) // virtual; the feature level has risen then
		c.request(protocol.CodeUpdateBrokerConfig, nil, []byte("autoCreateSubscriptionGroup=false"))
		for i, kind := range []Kind{EndToEnd, Failover, Consume} {
			run := c.do(Settings{Kind: kind, Group: fmt.Sprint(benchname.Base, "-", i), Queues: 1, Rate: 10, Duration: seconds(1)})
			if err := run.checkDelivery(); err != nil || run.delivered().Messages == 0 {
				t.Errorf("%s: %v, %v", kind, run.Failures, err)
			}
		}
	})
}

// Invariant 8.
func TestEveryGeneratedNameIsRecognized(t *testing.T) {
	all, err := Suite("full", Settings{Topic: DefaultTopic(Produce)})
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []Kind{Produce, Consume, EndToEnd, Failover, Receive, Mixed} {
		for _, s := range (Sweep{Queues: []int{-1, 4}}).Runs(Settings{Kind: kind, Topic: DefaultTopic(kind)}) {
			w := mixedWork{r: &running{settings: &s}}
			all = append(all, s, Settings{Topic: w.topic(7), Group: w.group(7)})
		}
	}
	for _, side := range []Side{{Letter: "A"}, {Letter: "B"}} {
		live, backlog := side.Topics()
		all = append(all, Settings{Topic: live, Group: side.Group()}, Settings{Topic: backlog, Group: side.Group()})
	}
	for _, s := range all {
		if !benchname.IsTopic(s.Topic) || !benchname.IsGroup(s.Group) {
			t.Errorf("topic %s or consumer group %s is not recognized", s.Topic, s.Group)
		}
	}
}
