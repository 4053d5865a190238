package state

import (
	"reflect"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/internal/offset"
)

func TestSubscriptionRecordsSurviveTheirEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var rec subscription.Record
		for now := range rapid.Int64Range(1, 8).Draw(t, "steps") {
			note := subscription.Record{Status: subscription.Status(rapid.IntRange(0, 2).Draw(t, "status")), LastUsed: rec.LastUsed, Start: "last", Polls: now%2 == 0}
			from := rapid.IntRange(0, 64).Draw(t, "first filter")
			for i := range rapid.IntRange(1, subscription.FiltersMax).Draw(t, "filters") {
				note.Filters = append(note.Filters, subscription.Use{Filter: subscription.Filter{Type: "TAG", Expression: strconv.Itoa(from + i)}})
			}
			old, before := rec, subscription.Append(nil, rec)
			rec, _ = rec.Noted(note, now+1, []offset.Queue{offset.Queue(now), 7}).Moved(1, 7-offset.Queue(now), now+1)
			if !slices.Equal(subscription.Append(nil, old), before) {
				t.Fatal("a stored record was changed")
			}
			if note.Status == subscription.Active && len(rec.Current()) != len(note.Filters) {
				t.Fatalf("the filters are %v after %v", rec.Current(), note.Current())
			}
			note.LastUsed = rec.LastUsed + 1
			if !reflect.DeepEqual(rec.Noted(note, now+1, nil), rec) {
				t.Fatal("a note on another version of the record had an effect")
			}
		}
		encoded := subscription.Append(nil, rec)
		if got, ok := subscription.Decode("", "", encoded); !ok || !reflect.DeepEqual(got, rec) {
			t.Fatalf("got %+v, want %+v", got, rec)
		}
		if got, ok := subscription.Decode("", "", encoded[:rapid.IntRange(0, len(encoded)-1).Draw(t, "cut")]); ok && reflect.DeepEqual(got, rec) {
			t.Fatal("a prefix decodes to the whole record")
		}
	})
}
