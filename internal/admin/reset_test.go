package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
)

// secondsIndex has queues whose message at offset n was stored n seconds after 1970. Queue 0 holds [10, 20), queue 1
// holds [20, 30), and so on.
type secondsIndex struct{}

func (secondsIndex) MinOffset(_ context.Context, q client.Queue) (offset.Queue, error) {
	return offset.Queue(10 + 10*q.ID), nil
}

func (secondsIndex) MaxOffset(_ context.Context, q client.Queue) (offset.Queue, error) {
	return offset.Queue(20 + 10*q.ID), nil
}

func (secondsIndex) OffsetAt(_ context.Context, q client.Queue, t time.Time) (offset.Queue, error) {
	return offset.Queue(min(max(int32(t.Unix()), 10+10*q.ID), 20+10*q.ID)), nil
}

func TestPlanReset(t *testing.T) {
	current := []Position{
		{client.Queue{Topic: "%RETRY%g", Broker: "a"}, 11},
		{client.Queue{Topic: "T", Broker: "a"}, 12},
		{client.Queue{Topic: "T", Broker: "b", ID: 1}, 23},
		{client.Queue{Topic: "U", Broker: "a"}, 14},
	}
	all, topic := Scope{QueueID: AllQueues}, Scope{Topic: "T", QueueID: AllQueues}
	for _, tt := range []struct {
		name  string
		scope Scope
		to    Target
		want  string
		err   error
	}{
		{"the end, without retries", all, Target{}, "12>20 23>30 14>20", nil},
		{"the first message", topic, Target{Time: epoch}, "12>10 23>20", nil},
		{"a time", topic, Target{Time: time.Unix(25, 0)}, "12>20 23>25", nil},
		{"a retry topic by name", Scope{Topic: "%RETRY%g", QueueID: AllQueues}, Target{}, "11>20", nil},
		{"one queue", Scope{Broker: "b", QueueID: 1}, Target{}, "23>30", nil},
		{"a queue of another broker group", Scope{Broker: "a", QueueID: 1}, Target{}, "", nil},
		{"an offset of one queue", topic, Target{ByOffset: true, Offset: 21}, "23>21", nil},
		{"an offset that ends one queue and starts another", topic, Target{ByOffset: true, Offset: 20}, "12>20 23>20", nil},
		{"an offset of no queue", topic, Target{ByOffset: true, Offset: 9}, "", ErrNoOffset},
		{"an offset in several topics", all, Target{ByOffset: true, Offset: 15}, "", ErrManyTopics},
	} {
		moves, err := PlanReset(t.Context(), secondsIndex{}, current, tt.scope, tt.to)
		var got []string
		for _, m := range moves {
			got = append(got, fmt.Sprintf("%d>%d", m.Before, m.After))
		}
		if strings.Join(got, " ") != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("%s: %v, %v; want %s, %v", tt.name, got, err, tt.want, tt.err)
		}
	}
}
