package console

import (
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/health"
)

func TestFindingsAboutUnreadMessages(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		hidden map[string]int64
		event  string
		age    time.Duration
		want   []string
	}{
		{event: broker.EventQueuesKept},
		{event: broker.EventUnreadDeleted, age: 61 * time.Minute},
		{event: broker.EventUnreadDeleted, want: []string{"unread_given_up"}},
		{event: broker.EventUnread, age: 59 * time.Minute, want: []string{"unread_given_up"}},
		{hidden: map[string]int64{"a": 1, "b": 2}, want: []string{"unread_hidden", "unread_hidden"}},
	} {
		events := []*state.Event{{Kind: tt.event, Time: now.Add(-tt.age).UnixMilli()}}
		var got []string
		for _, f := range health.Merge(append(checkUnread("g0", tt.hidden, events, now), checkUnread("g1", tt.hidden, events, now)...)) {
			got = append(got, f.ID)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
