package pop

import (
	"testing"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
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
