package broker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// confirmedPop returns a pop of a push consumer that may have come through any proxy.
func confirmedPop(ordered bool, attempt string) protocol.Fields {
	return popFields("g", "T", "order", ordered, "onePerMessageGroup", true, "invisibleTime", 600_000, "pollTime", 2000,
		protocol.FieldInstance, "one", "attemptId", attempt)
}

func unconfirmedPop(ordered bool, attempt string) protocol.Fields {
	return confirmedPop(ordered, attempt).Set(protocol.FieldUnconfirmed, "true")
}

func limitedPop(ordered bool, attempt string, freeBefore time.Time) protocol.Fields {
	return confirmedPop(ordered, attempt).Set(protocol.FieldFreeBefore, fmt.Sprint(freeBefore.UnixMilli()))
}

func asksForConfirmation(resp *remoting.Command) bool {
	_, asks := resp.Ext.Get(protocol.FieldNeedsConfirmation)
	return asks && resp.Code == protocol.PollingTimeout && len(resp.Body) == 0
}

func TestOnlyAConfirmedPopFreesTheMessagesOfItsAttempt(t *testing.T) {
	for _, tt := range []struct {
		name    string
		ordered bool
		between func(g *testGroup, leader int) (next int)
	}{
		{"unordered", false, sameLeader},
		{"ordered", true, sameLeader},
		{"after the answer to a later attempt", true, answerALaterAttempt},
		{"at a new leader", true, (*testGroup).replaceLeader},
	} {
		for _, confirmation := range []string{"none", "whole", "before the lease", "after the lease"} {
			t.Run(fmt.Sprintf("%s/confirmation:%v", tt.name, confirmation), func(t *testing.T) {
				three(t, func(t *testing.T, g *testGroup, leader int) {
					g.send(leader, "T", 0, "", "a", protocol.Success)
					began := time.Now()
					held := g.pop(leader, unconfirmedPop(tt.ordered, "x"))
					g.wantPopped("the first pop", held, "a/0")
					leader = tt.between(g, leader)
					g.pass(time.Second)

					resp := g.call(leader, protocol.CodePopMessage, unconfirmedPop(tt.ordered, "x"), nil)
					if !asksForConfirmation(resp) {
						t.Fatalf("the unconfirmed pop gets %d %v", resp.Code, resp.Ext)
					}

					confirmed := confirmedPop(tt.ordered, "x")
					switch confirmation {
					case "before the lease":
						early := limitedPop(tt.ordered, "x", began.Add(-time.Millisecond))
						if resp := g.call(leader, protocol.CodePopMessage, early, nil); !asksForConfirmation(resp) {
							t.Fatalf("the pop gets %d %v", resp.Code, resp.Ext)
						}
						fallthrough
					case "none":
						g.wantPopped("another attempt", g.pop(leader, unconfirmedPop(tt.ordered, "z")), "")
						g.ack(leader, "g", "T", held[0], protocol.Success)
						return
					case "after the lease":
						confirmed = limitedPop(tt.ordered, "x", time.Now())
					}
					if again := g.pop(leader, confirmed); len(again) != 1 {
						t.Errorf("the confirmed pop gets %d messages", len(again))
					}
				})
			})
		}
	}
}

// The limit is past if the pop is late, or if the proxy's clock is behind.
func TestACopyOfAPopFreesItsLeasesWhateverItsLimit(t *testing.T) {
	for name, between := range map[string]func(*testGroup, int) int{"one leader": sameLeader, "two leaders": (*testGroup).replaceLeader} {
		for _, ahead := range []time.Duration{-time.Hour, 0, time.Hour} {
			t.Run(fmt.Sprintf("%s/%v", name, ahead), func(t *testing.T) {
				three(t, func(t *testing.T, g *testGroup, leader int) {
					g.send(leader, "T", 0, "", "a", protocol.Success)
					limit := time.Now().Add(ahead)
					g.wantPopped("the pop", g.pop(leader, limitedPop(true, "x", limit)), "a/0")
					leader = between(g, leader)

					again := g.pop(leader, limitedPop(true, "x", limit))
					again = append(again, g.pop(leader, unconfirmedPop(true, "y"))...)
					g.wantPopped("its copy and the next attempt", again, "a/0")
					g.ack(leader, "g", "T", again[0], protocol.Success)
				})
			})
		}
	}
}

func TestALimitThatIsNoTimeIsRefused(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "a", protocol.Success)
		for _, text := range []string{"true", "0", "-5", "99999999999999999999"} {
			resp := g.call(leader, protocol.CodePopMessage, confirmedPop(false, "x").Set(protocol.FieldFreeBefore, text), nil)
			if !strings.Contains(resp.Remark, protocol.FieldFreeBefore) {
				t.Errorf("%q gets %d %s", text, resp.Code, resp.Remark)
			}
		}
	})
}

func sameLeader(_ *testGroup, leader int) int { return leader }

func answerALaterAttempt(g *testGroup, leader int) int {
	g.send(leader, "T", 1, "", "b", protocol.Success)
	g.wantPopped("the later attempt", g.pop(leader, unconfirmedPop(true, "y")), "b/0")
	return leader
}

func TestAPopThatNeedsConfirmationUsesNoQuota(t *testing.T) {
	const rate = 5
	three(t, func(t *testing.T, g *testGroup, leader int) {
		admin := g.withTenants(leader)
		shop := g.tenant("shop")
		pop := func(ext protocol.Fields) *remoting.Command {
			return shop.call(leader, protocol.CodePopMessage, ext.Set("consumerGroup", "billing").Set("topic", "orders"), nil)
		}
		for i := range rate {
			shop.store(leader, "orders", "a", "__SHARDINGKEY", fmt.Sprint(i))
		}
		pop(confirmedPop(true, "x"))
		shop.store(leader, "orders", "b", "__SHARDINGKEY", "other")
		pop(confirmedPop(true, "y"))
		admin.setQuota(leader, "Group:billing", "consumeMessages", rate)
		g.pass(5 * time.Second)

		if resp := pop(unconfirmedPop(true, "x")); !asksForConfirmation(resp) {
			t.Fatalf("the unconfirmed pop gets %d %v", resp.Code, resp.Ext)
		}
		if again := decodePopped(t, pop(confirmedPop(true, "x"))); len(again) != rate {
			t.Errorf("the confirmed pop gets %d messages", len(again))
		}
	})
}
