package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The body of each message says after which time it is due.
func TestStartDeliverTimeOfONSClient(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		begin := time.Now()
		at := func(d time.Duration) string { return fmt.Sprint(begin.Add(d).UnixMilli()) }
		const start, out, deliver = message.PropertyStartDeliverTime, message.PropertyTimerOutMillis, message.PropertyTimerDeliverMillis
		cases := map[string]string{
			"10s": property(start, at(10*time.Second)),
			"0s":  property(start, at(-time.Hour)),
			"5s":  property(start, at(time.Hour), deliver, at(5*time.Second)),
			"0ms": property(start, at(time.Hour), out, at(time.Hour)),                                // forwarded as it was received
			"20s": property(start, at(20*time.Second), out, at(-time.Hour)),                          // received, and given a new time
			"25s": property(start, at(25*time.Second), out, at(-time.Hour), deliver, at(-time.Hour)), // first scheduled by another client
		}
		for due, properties := range cases {
			g.send(0, "T", 1, properties, due, protocol.Success)
		}
		g.pass(30 * time.Second)
		late, count := g.late(0, begin)
		if count != len(cases) || len(late) != count {
			t.Errorf("%d messages came, want each of %d once: %v", count, len(cases), late)
		}
		for due, by := range late {
			if by < -time.Millisecond || by > time.Second {
				t.Errorf("%s came %v late", due, by)
			}
		}
		batch := message.AppendBatchPart(nil, message.BatchPart{Body: []byte("x"), Properties: property(start, at(time.Hour))})
		g.wantCode(0, protocol.MessageIllegal, protocol.CodeSendBatchMessage, sendFields("T", 1, "", "m", true), batch)
	})
}

// The half messages are stored under a higher delay.max, which release 0.8 did not apply to __STARTDELIVERTIME.
func TestACommitIsNotRefusedForItsDelay(t *testing.T) {
	limit := time.Hour
	one(t, func(o *Options) { o.DelayMax = limit }, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		begin := time.Now()
		at := func(d time.Duration) string { return fmt.Sprint(begin.Add(d).UnixMilli()) }
		var ends []protocol.EndTransactionHeader
		for due, properties := range map[string]string{
			"0s":  property(message.PropertyStartDeliverTime, at(time.Hour)),
			"20s": property(message.PropertyStartDeliverTime, at(20*time.Second)),
			"50s": property(message.PropertyTimerDeliverMillis, at(50*time.Second)),
		} {
			ends = append(ends, endOf(t, g.send(0, "T", 1, halfProperties(due)+properties, due, protocol.Success), due))
		}
		g.stop(0)
		limit = 30 * time.Second
		g.start(0)
		g.leader()
		for _, end := range ends {
			if resp := g.end(0, end, message.FlagCommit); resp.Code != protocol.Success {
				t.Errorf("the commit of %s: %d %s", end.MsgID, resp.Code, resp.Remark)
			}
		}
		g.pass(time.Minute)
		late, count := g.late(0, begin)
		if count != len(ends) || len(late) != count {
			t.Errorf("%d messages came, want each of %d once: %v", count, len(ends), late)
		}
		for due, by := range late {
			if by < -time.Millisecond || by > 10*time.Second {
				t.Errorf("%s came %v late", due, by)
			}
		}
	})
}

func TestCheckImmunityOfONSClient(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		p := newTransactional(g, 0)
		p.decide("x", message.FlagCommit)
		g.send(0, "T", 2, halfProperties("x")+property(message.PropertyONSCheckImmunity, "100"), "x", protocol.Success)
		for _, want := range []int{0, 0, 0, 1} {
			g.pass(30 * time.Second)
			p.beat(0)
			if got := p.times("x"); got != want {
				t.Errorf("asked %d times, want %d", got, want)
			}
		}
	})
}
