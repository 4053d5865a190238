package wire

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
)

// TestFollowersRememberWhatTheLeaderSays of itself and of the other followers.
func TestFollowersRememberWhatTheLeaderSays(t *testing.T) {
	self := raft.ServerID("n0@" + strings.Repeat("0", 12))
	n := New(Config{ID: self, Logger: hclog.NewNullLogger()}, Member{})
	n.Peer("n1@1").adopt(standing{process: 5, held: 2, term: 1, commit: 2})
	n.hear("n1@1", heartbeat{term: 3, commit: 7, others: []hearsay{{"n2@2", 6, 4, 3}, {self, 1, 100, 9}}})
	for id, s := range map[raft.ServerID]standing{
		"n1@1": {process: 8, held: 6, term: 3},
		"n2@2": {process: 9, held: 3, term: 3},
	} {
		if _, err := n.Peer(id).meet(s, false); !errors.Is(err, ErrForgot) {
			t.Errorf("%s with %+v: %v", id, s, err)
		}
	}
	members := []raft.ServerID{self, "n1@1", "n2@2", "n3@3"}
	if told := n.tell("n2@2", members); !slices.Equal(told, []hearsay{{"n1@1", 5, 7, 3}}) {
		t.Errorf("told %+v", told) // of n2 itself and of what was only heard nothing is told
	}
}

// TestWhatIsHeldAgainstAnInstance is the rule by which a process is refused.
func TestWhatIsHeldAgainstAnInstance(t *testing.T) {
	known := func() *Peer {
		p := &Peer{id: "a@1"}
		p.adopt(standing{process: 1, held: 5, term: 3, commit: 7})
		p.record(&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 8, LeaderCommitIndex: 9, Entries: []*raft.Log{{Index: 9}, {Index: 10}}},
			&raft.AppendEntriesResponse{Term: 4, Success: false}, time.Now())
		p.record(&raft.AppendEntriesRequest{Term: 4, PrevLogEntry: 8, LeaderCommitIndex: 9, Entries: []*raft.Log{{Index: 9}, {Index: 10}}},
			&raft.AppendEntriesResponse{Term: 4, Success: true}, time.Now())
		return p
	}
	tests := []struct {
		name    string
		s       standing
		relaxed bool
		isNew   bool
		err     error
	}{
		{"the same process", standing{process: 1, held: 1, term: 1}, false, false, nil},
		{"a restart with all of it", standing{process: 2, held: 10, term: 4}, false, true, nil},
		{"a restart without what was not committed", standing{process: 2, held: 9, term: 4}, false, true, nil},
		{"a restart without a committed entry", standing{process: 2, held: 8, term: 4}, false, false, ErrForgot},
		{"the same where acks do not wait for the disk", standing{process: 2, held: 8, term: 4}, true, true, nil},
		{"a restart in an older term", standing{process: 2, held: 20, term: 3}, true, false, ErrForgot},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			isNew, err := known().meet(tt.s, tt.relaxed)
			if isNew != tt.isNew || !errors.Is(err, tt.err) {
				t.Errorf("new %v, %v", isNew, err)
			}
		})
	}
	told := &Peer{id: "a@1"}
	told.promised.told = hearsay{id: "a@1", process: 1, held: 9, term: 4}
	for _, tt := range []struct {
		s       standing
		relaxed bool
		err     error
	}{
		{standing{process: 2, held: 8, term: 4}, false, ErrForgot},
		{standing{process: 2, held: 8, term: 4}, true, nil},
		{standing{process: 2, held: 9, term: 3}, false, ErrForgot}, // it could vote again in term 4
		{standing{process: 2, held: 9, term: 3}, true, ErrForgot},
		{standing{process: 2, held: 9, term: 4}, false, nil},
		{standing{process: 1, held: 3, term: 1}, false, nil},
	} {
		told.promised.process = 0
		if _, err := told.meet(tt.s, tt.relaxed); !errors.Is(err, tt.err) {
			t.Errorf("told of run 1 with 9 in term 4, meets %+v, relaxed %v: %v", tt.s, tt.relaxed, err)
		}
	}
	if p := known(); p.promised.held != offset.Index(9) || p.promised.term != 4 {
		t.Errorf("promised: %+v", p.promised)
	}
}
