package pop

import (
	"testing"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func numbered(series, sequence string) protocol.Fields {
	return protocol.Fields{}.Set(protocol.FieldSeries, series).Set(protocol.FieldSequence, sequence)
}

// The sender chooses the instance id, and only a pop is checked against the limit on instances.
func TestSupersedingKeepsNothingForAnInstanceWithoutPops(t *testing.T) {
	h := &handler{latest: lease.NewLatestPops(seriesMax), polls: &longPolls{isLeader: true, queueTable: &queueTable{}}}
	h.polls.reset()
	group := &state.Group{Name: "billing", Attributes: map[string]string{topicattr.AttributeMessageModel: topicattr.Broadcasting}}
	r := &rpc.Request{Request: &remoting.Request{}}
	r.Ext = numbered("1", "1").Set(protocol.FieldInstance, "unknown")

	if err := h.supersede(r, group, &state.Topic{Name: "orders"}); err != nil || len(h.polls.waitQueues) > 0 {
		t.Errorf("the leader has %d wait queues, with error %v", len(h.polls.waitQueues), err)
	}
}

func TestSupersedingNeedsTheRightToConsume(t *testing.T) {
	for want, ext := range map[access.Action]protocol.Fields{
		access.Get | access.Sub: nil,
		access.Sub:              numbered("1", "1"),
	} {
		var got access.Action
		r := &rpc.Request{Request: &remoting.Request{}}
		r.Ext = ext
		pollingInfoNeeds(r, func(_ access.Resource, may access.Action) { got |= may })
		if got != want {
			t.Errorf("fields %v need %v, want %v", ext, got, want)
		}
	}
}
