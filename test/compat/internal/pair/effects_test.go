package pair

import (
	"slices"
	"testing"
)

func TestAPauseLastsFromTheFirstFailedSendToTheNextDelivery(t *testing.T) {
	got := Judge([]Event{
		{At: 1e6, Event: Poll},
		{At: 3e6, Event: Fault, Kind: "kill"},
		{At: 6e6, Event: Failed, ID: "a", Lane: 1, Millis: 3000},
		{At: 7e6, Event: Ack, ID: "other lane", Lane: 2},
		{At: 7e6, Event: Delivered, ID: "other lane", Queue: 1},
		{At: 8e6, Event: Fault, Kind: "return"},
		{At: 9e6, Event: Ack, ID: "b", Lane: 1},
		{At: 10e6, Event: Delivered, ID: "b"},
		{At: 11e6, Event: Ack, ID: "c", Lane: 1, Millis: 5},
		{At: 11e6, Event: Delivered, ID: "c", Offset: 1},
		{At: 12e6, Event: Ack, ID: "invisible", Lane: 1},
		{At: 40e6, Event: Delivered, ID: "a", Offset: 3},
		{At: 73e6, Event: Delivered, ID: "invisible", Offset: 2},
	}).Effects
	want := []Effect{{Kind: "kill", Pause: 7000, Failed: 1, LastFailure: 3000, PollAge: 2000}, {Kind: "return", Pause: 5, Invisible: 1, PollAge: 7000}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOnlyAnOrderlyConsumerMustGetAQueueInOrder(t *testing.T) {
	swapped := []Event{{At: 1, Event: Delivered, ID: "b", Offset: 1}, {At: 2, Event: Delivered, ID: "a"}, {At: 3, Event: Delivered, ID: "a"}}
	if concurrent, orderly := Judge(swapped).OutOfOrder, Judge(append(swapped, Event{Event: Orderly})).OutOfOrder; concurrent != 0 || orderly != 1 {
		t.Errorf("out of order: %d for a concurrent consumer, %d for an orderly one", concurrent, orderly)
	}
}
