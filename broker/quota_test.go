package broker

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// setQuota sets limits, given as pairs of name and rate, and waits until the followers have them.
func (g *testGroup) setQuota(i int, subject string, limits ...any) {
	g.t.Helper()
	g.wantCode(i, protocol.Success, admin.CodeSetQuota, fields(append([]any{"subject", subject}, limits...)...), nil)
	g.pass(200 * time.Millisecond)
}

func (g *testGroup) listQuotas(i int) string {
	g.t.Helper()
	var all []admin.Quota
	if err := json.Unmarshal(g.wantCode(i, protocol.Success, admin.CodeListQuotas, nil, nil).Body, &all); err != nil {
		g.t.Fatal(err)
	}
	return fmt.Sprint(all)
}

// sendAsync sends without waiting. done gets the response code, or -1 if there is no response.
func (g *testGroup) sendAsync(i int, code int32, ext protocol.Fields, body []byte, done func(code int32)) {
	g.client.Go(g.members[i].addr(), &remoting.Command{Code: code, Language: protocol.Java, Version: 401, Ext: ext, Body: body},
		10*time.Second, func(resp *remoting.Command, err error) {
			if err != nil {
				resp = &remoting.Command{Code: -1}
			}
			done(resp.Code)
		})
}

// burst sends numbered messages at once on one connection. It returns a function that waits for their response codes.
func (g *testGroup) burst(i int, topic string, from, to int) (wait func() []int32) {
	codes := make([]int32, to-from)
	var all sync.WaitGroup
	for n := from; n < to; n++ {
		all.Add(1)
		g.sendAsync(i, protocol.CodeSendMessageV2, sendFields(topic, 0, ""), []byte(strconv.Itoa(n)), func(code int32) {
			codes[n-from] = code
			all.Done()
		})
	}
	return func() []int32 {
		all.Wait()
		return codes
	}
}

// exhaust sends one message that uses up the limit of 1,000 bytes per second for about a minute.
func (g *testGroup) exhaust(i int, topic string) {
	g.t.Helper()
	g.send(i, topic, 0, "", strings.Repeat("x", 60_000), protocol.Success)
}

// fill stores count messages of size bytes in queue 0.
func (g *testGroup) fill(i int, topic string, count, size int) {
	g.t.Helper()
	g.wantCode(i, protocol.Success, protocol.CodeSendBatchMessage, sendFields(topic, 0, "", "m", true), batchBody(count, size))
}

func batchBody(count, size int) (body []byte) {
	for range count {
		body = message.AppendBatchPart(body, message.BatchPart{Body: make([]byte, size)})
	}
	return body
}

func wantRate(t *testing.T, what string, amount int64, over time.Duration, limit float64) {
	t.Helper()
	if rate := float64(amount) / over.Seconds(); math.Abs(rate-limit) > limit/10 {
		t.Errorf("%s: %.1f per second, want %.0f within 10 %%", what, rate, limit)
	}
}

// aloneAndThroughAFollower is everyWay with a single member in the first run, whose virtual seconds cost much less.
func aloneAndThroughAFollower(t *testing.T, test func(t *testing.T, g *testGroup, root *tenant, leader, at int)) {
	t.Run("on the leader", func(t *testing.T) {
		one(t, nil, func(t *testing.T, g *testGroup) { test(t, g, g.withTenants(0), 0, 0) })
	})
	t.Run("through a follower", func(t *testing.T) {
		three(t, func(t *testing.T, g *testGroup, leader int) { test(t, g, g.withTenants(leader), leader, (leader+1)%3) })
	})
}

// The rates are measured after the first seconds, in which the full bucket is spent.
const quotaWarmUp, quotaWindow = 2 * time.Second, 4 * time.Second

func TestTenTimesTheSendQuotaGetsTheQuota(t *testing.T) {
	race.SkipSlow(t)
	const perSecond = 10 // sends
	aloneAndThroughAFollower(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		shop, pay := g.tenant("shop"), g.tenant("pay")
		scheduled, half := property("TIMER_DELAY_SEC", "3600"), property("TRAN_MSG", "true", "PGROUP", "PG")
		for _, tt := range []struct {
			name, subject, limit string
			cost                 int // of one send
			ext                  protocol.Fields
			body                 []byte
		}{
			{"messages of a user", "User:shop", "sendMessages", 1, sendFields("orders", 0, ""), []byte("x")},
			{"bytes of a topic", "Topic:orders", "sendBytes", 1000, sendFields("orders", 0, property("K", strings.Repeat("p", 497))), make([]byte, 500)},
			{"bytes of a user", "User:shop", "sendBytes", 100, sendFields("orders", 0, ""), make([]byte, 100)},
			{"bytes of a user's scheduled messages", "User:shop", "sendBytes", 100 + len(scheduled), sendFields("orders", 0, scheduled), make([]byte, 100)},
			{"bytes of a user's half messages", "User:shop", "sendBytes", 100 + len(half), sendFields("orders", 0, half, "f", message.FlagPrepared),
				make([]byte, 100)},
			{"batches", "Topic:orders", "sendMessages", 5, sendFields("orders", 0, "", "m", true), batchBody(5, 1)},
			{"scheduled messages", "Topic:orders", "sendMessages", 1, sendFields("orders", 0, scheduled), []byte("x")},
			{"half messages", "Topic:orders", "sendMessages", 1, sendFields("orders", 0, half, "f", message.FlagPrepared), []byte("x")},
		} {
			if at != leader && (tt.subject != "User:shop" || tt.limit != "sendMessages") {
				continue // only the user has to be passed on
			}
			root.setQuota(at, tt.subject, tt.limit, perSecond*tt.cost)
			var stored atomic.Int64
			var all sync.WaitGroup
			for began := time.Now(); time.Since(began) < quotaWarmUp+quotaWindow; g.pass(time.Second / perSecond / 10) {
				sent := time.Now()
				all.Add(1)
				shop.sendAsync(at, protocol.CodeSendMessageV2, tt.ext, tt.body, func(code int32) {
					defer all.Done()
					took := time.Since(sent)
					refusedAfterWait := code == protocol.FlowControl && took >= quota.SendWaitMax-quota.SendTick
					if (code != protocol.Success && !refusedAfterWait) || took > quota.SendWaitMax+100*time.Millisecond {
						t.Errorf("%s: code %d after %v", tt.name, code, took)
					}
					if code == protocol.Success && sent.Sub(began) >= quotaWarmUp {
						stored.Add(1)
					}
				})
			}
			began := time.Now()
			pay.store(at, "payroll", "x")
			if time.Since(began) > 100*time.Millisecond {
				t.Errorf("%s: another tenant waits for %v", tt.name, time.Since(began))
			}
			all.Wait()
			wantRate(t, tt.name, stored.Load(), quotaWindow, perSecond)
			root.wantCode(at, protocol.Success, admin.CodeDeleteQuota, fields("subject", tt.subject), nil)
		}
	})
}

func TestOnewaySendsAreCharged(t *testing.T) {
	aloneAndThroughAFollower(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		root.setQuota(at, "User:shop", "sendMessages", 10)
		shop := g.tenant("shop")
		for range 100 {
			shop.oneway(at, protocol.CodeSendMessageV2, sendFields("orders", 0, ""), []byte("x"))
		}
		g.pass(2 * time.Second)
		if stored := len(root.drain(leader, "orders", 0)); stored != 15 {
			t.Errorf("%d messages are stored, want those of one second and of the wait", stored)
		}
	})
}

// Consumers that ask as fast as they can share the quota. Pulls are served by the member that the client asks, and pops
// by the leader.
func TestConsumersGetTheirQuota(t *testing.T) {
	aloneAndThroughAFollower(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		root.fill(leader, "orders", 3000, 1000)
		shop := g.tenant("shop")
		pull := func(from int, more ...any) *remoting.Command {
			return shop.call(at, protocol.CodePullMessage, pullFields("billing", "orders", 0, int64(from), more...), nil)
		}
		read := []func(from int) *remoting.Command{
			func(from int) *remoting.Command {
				return pull(from, "sysFlag", protocol.PullSuspend|protocol.PullSubscription)
			},
			func(from int) *remoting.Command { return pull(from) },
			func(int) *remoting.Command {
				return shop.call(at, protocol.CodePopMessage, popFields("billing", "orders", "pollTime", 15_000, "invisibleTime", 600_000), nil)
			},
			func(int) *remoting.Command {
				return shop.call(at, protocol.CodePopMessage, popFields("billing", "orders", "invisibleTime", 600_000), nil)
			},
		}
		for _, tt := range []struct {
			name, subject, limit string
			rate                 float64
			readers              []func(int) *remoting.Command
		}{
			{"pulled messages", "Group:billing", "consumeMessages", 50, read[:2]},
			{"pulled bytes", "User:shop", "consumeBytes", 50_000, read[:2]},
			{"popped messages", "User:shop", "consumeMessages", 50, read[2:]},
			{"popped bytes", "Topic:orders", "consumeBytes", 50_000, read[2:]},
		} {
			if at != leader && tt.subject != "User:shop" {
				continue // those cover both a pull and a pop
			}
			root.setQuota(at, tt.subject, tt.limit, tt.rate)
			var total atomic.Int64
			var all sync.WaitGroup
			began := time.Now()
			for n := range 6 {
				all.Go(func() {
					got := 0
					for from := 0; time.Since(began) < quotaWarmUp+quotaWindow && from < 3000; {
						resp := tt.readers[n%2](from)
						count := countStored(resp.Body)
						from += count
						if count == 0 {
							t.Errorf("%s: consumer %d gets %d %q", tt.name, n, resp.Code, resp.Remark)
							return
						}
						if since := time.Since(began); since >= quotaWarmUp && since < quotaWarmUp+quotaWindow {
							got += map[string]int{"consumeMessages": count, "consumeBytes": len(resp.Body)}[tt.limit]
						}
					}
					total.Add(int64(got))
					if float64(got) < tt.rate*quotaWindow.Seconds()/12 {
						t.Errorf("%s: consumer %d gets %d, less than half of its share", tt.name, n, got)
					}
				})
			}
			all.Wait()
			wantRate(t, tt.name, total.Load(), quotaWindow, tt.rate)
			root.wantCode(at, protocol.Success, admin.CodeDeleteQuota, fields("subject", tt.subject), nil)
		}
	})
}

func countStored(body []byte) (count int) {
	for ; len(body) > 0; count++ {
		_, size, err := message.DecodeStored(body)
		if err != nil {
			return 0
		}
		body = body[size:]
	}
	return count
}

// A consumer at the end of its queue is woken by each append, which is no way around the quota.
func TestLongPollsAreThrottled(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		root := g.withTenants(0)
		root.setQuota(0, "Group:billing", "consumeBytes", 1000)
		pull := func(from int64) chan *remoting.Command {
			return root.later(0, protocol.CodePullMessage, pullFields("billing", "orders", 0, from, "sysFlag", protocol.PullSuspend|protocol.PullSubscription))
		}
		first := pull(0)
		g.pass(time.Second)
		root.exhaust(0, "orders")
		if got := countStored((<-first).Body); got != 1 {
			t.Fatalf("a message that is larger than the quota: got %d", got)
		}
		second, began := pull(1), time.Now()
		popped := root.later(0, protocol.CodePopMessage, popFields("billing", "orders", "pollTime", 15_000))
		g.pass(time.Second)
		root.store(0, "orders", "next")
		if resp := <-second; resp.Code != protocol.PullRetryImmediately || number(t, resp, "nextBeginOffset") != 1 || time.Since(began) < 15*time.Second {
			t.Errorf("pull over quota: %s after %v", textOfCommand(resp), time.Since(began))
		}
		if resp := <-popped; resp.Code != protocol.PollingTimeout {
			t.Errorf("pop over quota: %d %q", resp.Code, resp.Remark)
		}
		second, began = pull(1), time.Now()
		g.pass(time.Second)
		root.wantCode(0, protocol.Success, admin.CodeDeleteQuota, fields("subject", "Group:billing"), nil)
		if got := bodiesOf(t, <-second); got != "next" || time.Since(began) > 2*time.Second {
			t.Errorf("after the quota is deleted: %q after %v", got, time.Since(began))
		}
	})
}

func TestMessageLargerThanTheQuotaMakesProgress(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		root := g.withTenants(0)
		root.setQuota(0, "Topic:orders", "sendBytes", 1000)
		var stored int64
		for began := time.Now(); time.Since(began) < 100*time.Second; {
			if root.call(0, protocol.CodeSendMessageV2, sendFields("orders", 0, ""), make([]byte, 5000)).Code == protocol.Success {
				stored += 5000
			}
		}
		wantRate(t, "bytes", stored, 100*time.Second, 1000)
	})
}

// Whatever happens while sends wait, those that are acknowledged are stored once and in order, and no others are.
func TestWaitingSendsKeepTheirOrder(t *testing.T) {
	for name, meanwhile := range map[string]func(g *testGroup, root *tenant, leader int){
		"the quota is deleted": func(_ *testGroup, root *tenant, leader int) {
			root.wantCode(leader, protocol.Success, admin.CodeDeleteQuota, fields("subject", "User:shop"), nil)
		},
		"leadership is transferred": func(g *testGroup, _ *tenant, leader int) {
			if err := g.members[leader].broker.Node().TransferLeadership(g.t.Context(), ""); err != nil {
				g.t.Fatal(err)
			}
			g.leader(leader)
		},
	} {
		t.Run(name, func(t *testing.T) {
			everyWay(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
				root.setQuota(leader, "User:shop", "sendMessages", 20)
				shop := g.tenant("shop")
				shop.store(at, "orders", "0")
				early := shop.burst(at, "orders", 1, 40)
				g.pass(75 * time.Millisecond)
				meanwhile(g, root, leader)
				late := shop.burst(at, "orders", 40, 45)
				want, codes := []string{"0"}, slices.Concat(early(), late())
				for n, code := range codes {
					if code == protocol.Success {
						want = append(want, strconv.Itoa(n+1))
					}
				}
				var got []string
				for _, m := range root.drain(g.leader(), "orders", 0) {
					got = append(got, string(m.Body))
				}
				if !slices.Equal(got, want) || len(got) <= 25 || got[len(got)-1] != "44" {
					t.Errorf("stored %v, but the codes are %v", got, codes)
				}
			})
		})
	}
}

// The connection may have 16 unanswered requests. It is still read while a topic with a quota is flooded through it.
func TestWaitingSendsDoNotBlockTheirConnection(t *testing.T) {
	one(t, func(o *Options) { o.Limits.InFlight = 16 }, func(t *testing.T, g *testGroup) {
		root := g.withTenants(0)
		root.setQuota(0, "Topic:orders", "sendMessages", 100)
		flood, began := root.burst(0, "orders", 0, 500), time.Now()
		root.store(0, "payroll", "x")
		if time.Since(began) > 200*time.Millisecond {
			t.Errorf("the other topic waits for %v", time.Since(began))
		}
		if codes := slices.Compact(slices.Sorted(slices.Values(flood()))); !slices.Equal(codes, []int32{protocol.Success, protocol.FlowControl}) {
			t.Errorf("codes %v", codes)
		}
	})
}

func TestRequestsThatAreExemptFromQuotas(t *testing.T) {
	registry := prometheus.NewRegistry()
	one(t, func(o *Options) { o.Metrics = registry }, func(t *testing.T, g *testGroup) {
		root, shop := g.withTenants(0), g.tenant("shop")
		root.setQuota(0, "User:shop", "sendBytes", 1000, "consumeBytes", 1000)
		idempotent := sendFields("orders", 0, property("UNIQ_KEY", "A"), protocol.FieldSendID, "1")
		shop.wantCode(0, protocol.Success, protocol.CodeSendMessageV2, idempotent, make([]byte, 60_000))
		taken := shop.pop(0, popFields("billing", "orders"))
		if resp := shop.send(0, "orders", 0, "", "x", protocol.FlowControl); !strings.Contains(resp.Remark, "send quota of User:shop") || len(taken) != 1 {
			t.Fatalf("%q; popped %d", resp.Remark, len(taken))
		}
		shop.wantCode(0, protocol.PullRetryImmediately, protocol.CodePullMessage, pullFields("billing", "orders", 0, 0), nil)

		began := time.Now()
		shop.wantCode(0, protocol.Success, protocol.CodeSendMessageV2, idempotent, make([]byte, 60_000))
		shop.invisible(0, "billing", "orders", &taken[0], time.Minute)
		shop.ack(0, "billing", "orders", taken[0], protocol.Success)
		shop.wantCode(0, protocol.Success, protocol.CodeConsumerSendMsgBack,
			fields("offset", int64(taken[0].PhysicalOffset), "group", "billing", "delayLevel", 1), nil)
		shop.wantCode(0, protocol.Success, protocol.CodeUpdateConsumerOffset,
			fields("consumerGroup", "billing", "topic", "orders", "queueId", 0, "commitOffset", 1), nil)
		shop.wantCode(0, protocol.Success, protocol.CodeLockBatchMQ, nil,
			[]byte(strings.NewReplacer("$group", "billing", "$client", "shop@1", "$topic", "orders").Replace(lockProbe)))
		if took := time.Since(began); took >= quota.SendWaitMax-quota.SendTick {
			t.Errorf("the exempt requests took %v", took)
		}
		checkValues(t, scrape(t, registry), map[string]float64{
			"raftmq_quota_refused_total direction=send subject=User:shop":    1,
			"raftmq_quota_delayed_total direction=send subject=User:shop":    0,
			"raftmq_quota_delayed_total direction=consume subject=User:shop": 1,
		})
	})
}

func TestRevokedUsersWaitingSendIsRefused(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		root, shop := g.withTenants(0), g.tenant("shop")
		root.setQuota(0, "User:shop", "sendMessages", 2)
		sends := shop.burst(0, "orders", 0, 3)
		g.pass(100 * time.Millisecond)
		root.allow(0, "shop", "Topic:orders", "Pub", "Deny", protocol.Success)
		if codes := sends(); !slices.Equal(codes, []int32{protocol.Success, protocol.Success, protocol.NoPermission}) {
			t.Errorf("codes %v", codes)
		}
	})
}

func TestQuotasSurvive(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		root := g.withTenants(leader)
		enforced := func(i int) {
			t.Helper()
			shop := g.tenant("shop")
			shop.exhaust(i, "orders")
			shop.send(i, "orders", 0, "", "x", protocol.FlowControl)
		}
		root.setQuota(leader, "Topic:orders", "sendBytes", 1000)

		root.wantCode(leader, protocol.Success, protocol.CodeDeleteTopicInBroker, fields("topic", "orders"), nil)
		if got := root.listQuotas(leader); got != "[{Topic:orders map[sendBytes:1000] false}]" {
			t.Errorf("after the topic is deleted: %s", got)
		}
		root.makeTopicAndGroup(leader, "orders", "billing")
		enforced(leader)
		root.setQuota(leader, "Topic:orders", "sendMessages", 1000) // a change does not cancel the debt
		root.send(leader, "orders", 0, "", "x", protocol.FlowControl)

		g.kill(leader)
		next := g.leader(leader)
		enforced(next)

		g.start(leader)
		if _, err := g.members[next].broker.Boundary(t.Context()); err != nil { // the restart then reads the quota from a checkpoint
			t.Fatal(err)
		}
		g.pass(5 * time.Second)
		for i := range g.members {
			g.stop(i)
		}
		for i := range g.members {
			g.start(i)
		}
		enforced(g.leader())
	})
}

func TestQuotaAdministration(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		root, follower := g.withTenants(leader), (leader+1)%3
		root.setQuota(leader, "user:shop", "sendMessages", 10, "sendBytes", 2000)
		root.setQuota(follower, "User:shop", "sendMessages", "+Inf", "consumeMessages", 0.5)
		root.setQuota(follower, "Group:hr", "consumeBytes", 1)
		root.setQuota(follower, "Group:hr", "consumeBytes", "+Inf")

		for says, ext := range map[string]protocol.Fields{
			"sendMessages is 0: a limit must be greater than zero": fields("subject", "User:shop", "sendBytes", 5, "sendMessages", 0),
			"sendBytes is -1":           fields("subject", "User:shop", "sendBytes", -1),
			"consumeBytes is NaN":       fields("subject", "User:shop", "consumeBytes", "NaN"),
			"sendBytes":                 fields("subject", "User:shop", "sendBytes", "many"),
			"no limit is given":         fields("subject", "User:shop"),
			`subject "shop" is not`:     fields("subject", "shop", "sendBytes", 5),
			`subject "" is not`:         fields("sendBytes", 5),
			"has 2000 bytes":            fields("subject", "Topic:"+strings.Repeat("t", 2000), "sendBytes", 5),
			"a consumer group cannot":   fields("subject", "Group:hr", "sendBytes", 5),
			"dead-letter topics cannot": fields("subject", "Topic:%RETRY%hr", "sendBytes", 5),
		} {
			if resp := root.wantCode(follower, protocol.InvalidParameter, admin.CodeSetQuota, ext, nil); !strings.Contains(resp.Remark, says) {
				t.Errorf("%q, want %q", resp.Remark, says)
			}
		}
		own := fields("subject", "User:shop", "sendBytes", 1e9)
		codes := []int32{admin.CodeSetQuota, admin.CodeDeleteQuota, admin.CodeListQuotas}
		for _, code := range codes {
			g.tenant("shop").wantCode(follower, protocol.NoPermission, code, own, nil)
		}
		for i := range g.members {
			if got := root.listQuotas(i); got != "[{User:shop map[consumeMessages:0.5 sendBytes:2000] true}]" {
				t.Errorf("member %d lists %s", i, got)
			}
		}
		if users := g.members[leader].broker.member.Load().auth.Accounts().Users; len(users) != 3 {
			t.Errorf("a quota is taken for a user: %v", users)
		}
		root.wantCode(follower, protocol.Success, admin.CodeDeleteQuota, fields("subject", "User:shop"), nil)
		g.pass(time.Second)
		for _, want := range []string{"admin|127.0.0.1|SET_QUOTA||sendBytes=2000 sendMessages=10 subject=user:shop",
			"admin|127.0.0.1|DELETE_QUOTA||subject=User:shop"} {
			if !slices.Contains(g.changes(leader), want) {
				t.Errorf("the audit log lacks %s: %q", want, g.changes(leader))
			}
		}
		if got := root.listQuotas(leader); got != "[]" || g.members[leader].broker.member.Load().quotas.Active() {
			t.Errorf("after the last quota is deleted, the limiter is active or the list is not empty: %s", got)
		}

		g.kill(leader)
		g.kill((leader + 2) % 3)
		g.pass(5 * time.Second)
		for _, code := range codes {
			root.wantCode(follower, protocol.ServiceNotAvailable, code, own, nil)
		}
	})
}

func TestQuotasNeedTheFeatureLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 1, func(o *Options) { o.Raft.Level = state.LevelCatalog - 1 })
		local := g.administered(g.leader())
		if resp := local.wantCode(0, protocol.ServiceNotAvailable, admin.CodeSetQuota, fields("subject", "Topic:T", "sendBytes", 5),
			nil); !strings.Contains(resp.Remark, "upgrade") {
			t.Errorf("remark %q", resp.Remark)
		}
	})
}
