package clients

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// What each pull pays for being noted: compare it with the some ten µs of a pull.
func BenchmarkNoteAPull(b *testing.B) {
	from := netip.MustParseAddrPort("10.0.0.1:1234")
	c := NewRegistry(func(string) bool { return false }, openGuard())
	c.Heartbeat(Client{Conn: newRemoteConn(nil, 1, from), ClientID: "c"},
		&protocol.HeartbeatData{ClientID: "c", ConsumerDataSet: []protocol.ConsumerData{{GroupName: "g"}}})
	h := NewQueueOwners(c.Consumers)
	for b.Loop() {
		h.Record("g", consumequeue.Key{Topic: 1, Queue: 2}, from)
	}
	if who, _ := h.Owner("g", consumequeue.Key{Topic: 1, Queue: 2}); who != "c" {
		b.Fatalf("held by %q", who)
	}
}

// says has the client of a line tell what it is in group g.
func says(c *Registry, line *remoteConn, d protocol.ConsumerData) (news bool) {
	d.GroupName = "g"
	_, news = c.Heartbeat(Client{Conn: line, ClientID: "c"}, &protocol.HeartbeatData{ClientID: "c", ConsumerDataSet: []protocol.ConsumerData{d}})
	return news
}

// Some clients name their topics in another order each time. That is no news for the other members.
func TestAHeartbeatInAnotherOrder(t *testing.T) {
	line, c := newRemoteConn(nil, 1, netip.MustParseAddrPort("10.0.0.1:1234")), NewRegistry(func(string) bool { return false }, openGuard())
	wants := []protocol.SubscriptionData{{Topic: "T", SubString: "*"}, {Topic: "%RETRY%g", SubString: "*"}, {Topic: "U", SubString: "x"}}
	if !says(c, line, protocol.ConsumerData{SubscriptionDataSet: wants}) {
		t.Error("a new consumer is no news")
	}
	other := slices.Clone(wants)
	slices.Reverse(other)
	if says(c, line, protocol.ConsumerData{SubscriptionDataSet: other}) {
		t.Error("the same in another order is news")
	}
	other[0].SubString = "y"
	if !says(c, line, protocol.ConsumerData{SubscriptionDataSet: other}) {
		t.Error("another filter is no news")
	}
}

// Every client of a broadcasting group pulls each queue, so none of them holds it.
func TestNobodyHoldsAQueueOfABroadcast(t *testing.T) {
	for model, want := range map[string]string{"CLUSTERING": "c", ModelBroadcasting: ""} {
		from, c := netip.MustParseAddrPort("10.0.0.1:1234"), NewRegistry(func(string) bool { return false }, openGuard())
		says(c, newRemoteConn(nil, 1, from), protocol.ConsumerData{MessageModel: model})
		h, k := NewQueueOwners(c.Consumers), consumequeue.Key{Topic: 1, Queue: 2}
		h.Record("g", k, from)
		if who, _ := h.Owner("g", k); who != want {
			t.Errorf("%s: held by %q, want %q", model, who, want)
		}
	}
}
