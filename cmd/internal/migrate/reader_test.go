package migrate

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// startGuardedRetries starts a broker whose retry queue has the messages "b" to "e" at the offsets 1 to 4.
func startGuardedRetries(t *testing.T, topic string) (*rocketMQ, client.Queue) {
	b := startRocketMQ(t)
	b.change(func() {
		b.guardsRetries, b.minOffset = true, 1
		b.storeBodies(topic, "a", "b", "c", "d", "e")
	})
	return b, client.Queue{Topic: topic, Broker: b.name}
}

func TestRetriesAreReadWhereTheyCannotBePulled(t *testing.T) {
	for _, topic := range []string{"%RETRY%billing", "%RETRY%billing_orders", "%RETRY%billing+orders"} {
		b, q := startGuardedRetries(t, topic)
		r := newReader(b.Client, Group)
		for _, want := range []struct {
			at, next offset.Queue
			status   client.PullStatus
			bodies   string
		}{
			{1, 4, client.Found, "bcd"},
			{4, 5, client.Found, "e"},
			{5, 5, client.NoNewMessage, ""},
			{0, 1, client.OffsetMoved, ""},
			{6, 5, client.OffsetMoved, ""},
		} {
			request := client.NewPullRequest(q, want.at)
			request.Max, request.Wait = 3, time.Millisecond
			got, err := r.Pull(t.Context(), request)
			bodies := ""
			for _, m := range got.Messages {
				bodies += string(m.Body)
			}
			if err != nil || got.Status != want.status || got.Next != want.next || bodies != want.bodies || got.Bounds != (offset.Range{Min: 1, Max: 5}) {
				t.Errorf("%s: got %+v with %q, %v; want %+v", topic, got, bodies, err, want)
			}
		}
	}
}

func TestALookUpOfRetriesSkipsNothing(t *testing.T) {
	const topic = "%RETRY%billing"
	for name, fault := range map[string]func(*rocketMQ){
		"the list is refused":      func(b *rocketMQ) { b.refuses[protocol.CodeQueryConsumeQueue] = protocol.NoPermission },
		"the message is gone":      func(b *rocketMQ) { b.refuses[protocol.CodeViewMessageByID] = protocol.SystemError },
		"the list is empty":        func(b *rocketMQ) { b.refuses[protocol.CodeQueryConsumeQueue] = protocol.Success },
		"another message is there": func(b *rocketMQ) { b.queues[client.Queue{Topic: topic}][2].QueueOffset = 7 },
	} {
		b, q := startGuardedRetries(t, topic)
		b.change(func() { fault(b) })
		if got, err := newReader(b.Client, Group).Pull(t.Context(), client.NewPullRequest(q, 1)); err == nil {
			t.Errorf("%s: got %+v, want an error", name, got)
		}
	}
}

func TestOnlyABrokerThatRefusesPullsGetsLookUps(t *testing.T) {
	b, q := startGuardedRetries(t, "%RETRY%billing")
	r := newReader(b.Client, Group)
	if _, err := r.Pull(t.Context(), client.NewPullRequest(q, 1)); err != nil {
		t.Fatal(err)
	}

	b.change(func() {
		b.name, b.guardsRetries = "broker-b", false
		b.refuses[protocol.CodeQueryConsumeQueue] = protocol.NoPermission
		b.storeBodies("%RETRY%shipping", "a", "b")
	})
	other := client.Queue{Topic: "%RETRY%shipping", Broker: "broker-b"}
	if got, err := r.Pull(t.Context(), client.NewPullRequest(other, 1)); err != nil || len(got.Messages) != 1 {
		t.Errorf("got %+v, %v; want one message", got, err)
	}
}

func TestAnIdleRetryQueueCostsOneRequestInEachRound(t *testing.T) {
	const topic = "%RETRY%billing"
	for name, tt := range map[string]struct {
		arrivesAt int // the request for the queue's end that finds a new message
		wait      time.Duration
		want      client.PullStatus
		requests  int
	}{
		"nothing arrives":   {0, lookUpEvery + time.Millisecond, client.NoNewMessage, 2 + 2},
		"a message arrives": {2, time.Hour, client.Found, 2 + 1 + 2},
	} {
		b, q := startGuardedRetries(t, topic)
		requests := map[int32]int{}
		b.change(func() {
			b.before = func(code int32) {
				requests[code]++
				if code == protocol.CodeGetMaxOffset && requests[code] == tt.arrivesAt {
					b.storeBodies(topic, "f")
				}
			}
		})
		request := client.NewPullRequest(q, 5)
		request.Wait = tt.wait
		got, err := newReader(b.Client, Group).Pull(t.Context(), request)

		b.change(func() {
			count := requests[protocol.CodeGetMinOffset] + requests[protocol.CodeGetMaxOffset]
			if err != nil || got.Status != tt.want || count != tt.requests {
				t.Errorf("%s: got %+v, %v after %d requests for offsets; want %+v", name, got, err, count, tt)
			}
		})
	}
}

func TestConsumedRetriesInTieredStorageDoNotStopTheCopy(t *testing.T) {
	const topic = "%RETRY%billing"
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.guardsRetries, old.tieredBefore = true, 2
		old.groups = []string{"billing"}
		old.storeBodies("orders", "1")
		old.commit("billing", "orders", 1)
		old.storeBodies(topic, "a", "b", "c")
		old.commit("billing", topic, 2)
	})
	once(t, old.Client, new.Client)
	new.has("billing", topic, "c")
}
