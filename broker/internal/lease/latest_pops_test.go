package lease

import (
	"testing"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func numbered(series, sequence string) protocol.Fields {
	return protocol.Fields{}.Set(protocol.FieldSeries, series).Set(protocol.FieldSequence, sequence)
}

func TestOnlyALaterPopOfTheSameAssignmentSupersedes(t *testing.T) {
	type groupTopic struct{ group, topic string }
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
		latest := NewLatestPops(2)
		if _, err := latest.Note(other.of.group, other.of.topic, other.ext); err != nil {
			t.Fatal(err)
		}
		if got, err := latest.Note(own.group, own.topic, numbered("1", "5")); got != other.supersedes || err != nil {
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
		latest := NewLatestPops(2)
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
			if got, err := latest.Note("billing", "orders", step.ext); got != step.isSuperseded || err != nil {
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
		latest := NewLatestPops(2)
		for _, ext := range []protocol.Fields{tt.own, tt.other} {
			if _, err := latest.Note("billing", "orders", ext); err != nil {
				t.Fatal(err)
			}
		}
		if got := latest.IsAbandoned("billing", "orders", tt.own); got != tt.isAbandoned {
			t.Errorf("%s: abandoned is %v", name, got)
		}
	}
}
