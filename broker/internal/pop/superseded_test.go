package pop

import (
	"testing"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func numbered(series, sequence string) protocol.Fields {
	return protocol.Fields{}.Set(protocol.FieldSeries, series).Set(protocol.FieldSequence, sequence)
}

func TestOnlyALaterPopOfTheSameAssignmentSupersedes(t *testing.T) {
	own := groupTopic{"billing", "orders"}
	for name, other := range map[string]struct {
		of         groupTopic
		ext        protocol.Fields
		supersedes bool
	}{
		"later":          {own, numbered("1", "6"), true},
		"earlier":        {own, numbered("1", "4"), false},
		"not numbered":   {own, nil, false},
		"another series": {own, numbered("2", "6"), false},
		"another group":  {groupTopic{"audit", "orders"}, numbered("1", "6"), false},
		"another topic":  {groupTopic{"billing", "refunds"}, numbered("1", "6"), false},
	} {
		latest := newLatestPops()
		if _, err := latest.note(other.of, other.ext); err != nil {
			t.Fatal(err)
		}
		if got, err := latest.note(own, numbered("1", "5")); got != other.supersedes || err != nil {
			t.Errorf("%s: superseded is %v, with error %v", name, got, err)
		}
	}
}

func TestOnlyTheLastCopyOfAForwardedPopIsServed(t *testing.T) {
	forwarded := func(sequence, timeLeft string) protocol.Fields {
		return numbered("1", sequence).Set(rpc.TimeLeftKey, timeLeft)
	}
	for name, pops := range map[string]struct{ earlier, later protocol.Fields }{
		"copies":                  {forwarded("5", "20000"), forwarded("5", "6000")},
		"a first copy, no delay":  {numbered("1", "5"), forwarded("5", "900")},
		"a last copy, a next pop": {forwarded("5", "6000"), forwarded("6", "20000")},
	} {
		// The leader notes a parked pop again whenever it wakes.
		latest := newLatestPops()
		for i, step := range []struct {
			ext          protocol.Fields
			isSuperseded bool
		}{
			{pops.earlier, false},
			{pops.earlier, false},
			{pops.later, false},
			{pops.earlier, true},
			{pops.later, false},
		} {
			if got, err := latest.note(groupTopic{"billing", "orders"}, step.ext); got != step.isSuperseded || err != nil {
				t.Errorf("%s, step %d: superseded is %v, with error %v", name, i, got, err)
			}
		}
	}
}

func TestOnlyALaterRequestForTheSameReceiveAbandonsAPop(t *testing.T) {
	pop := func(sequence, timeLeft, attempt string) protocol.Fields {
		return numbered("1", sequence).Set(rpc.TimeLeftKey, timeLeft).Set(protocol.FieldAttemptID, attempt)
	}
	for name, tt := range map[string]struct {
		own, other  protocol.Fields
		isAbandoned bool
	}{
		"the same pop":             {pop("5", "900", "x"), pop("5", "900", "x"), false},
		"a later copy":             {pop("5", "900", "x"), pop("5", "100", "x"), true},
		"a later copy, no attempt": {pop("5", "900", ""), pop("5", "100", ""), true},
		"an earlier copy":          {pop("5", "100", "x"), pop("5", "900", "x"), false},
		"a repetition":             {pop("5", "900", "x"), pop("6", "900", "x"), true},
		"the pop that it repeats":  {pop("5", "900", "x"), pop("4", "900", "x"), false},
		"another attempt":          {pop("5", "900", "x"), pop("6", "900", "y"), false},
		"a later pop, no attempt":  {pop("5", "900", ""), pop("6", "900", ""), false},
		"not numbered":             {nil, pop("6", "900", ""), false},
	} {
		of := groupTopic{"billing", "orders"}
		latest := newLatestPops()
		for _, ext := range []protocol.Fields{tt.own, tt.other} {
			if _, err := latest.note(of, ext); err != nil {
				t.Fatal(err)
			}
		}
		if got := latest.isAbandoned(of, tt.own); got != tt.isAbandoned {
			t.Errorf("%s: abandoned is %v", name, got)
		}
	}
}

// The sender chooses the instance id, and only a pop is checked against the limit on instances.
func TestSupersedingKeepsNothingForAnInstanceWithoutPops(t *testing.T) {
	h := &handler{latest: newLatestPops(), polls: &longPolls{isLeader: true, queueTable: &queueTable{}}}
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
