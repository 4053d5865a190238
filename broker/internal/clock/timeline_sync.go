package clock

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// A member that has just started has no timeline of the past, and its clock may be wrong. So each member adds the
// oldest timestamp that its timeline covers to the probes that it sends to its peers (clients.PeerSync). A peer whose
// timeline reaches further back returns it in the response.

const (
	timelineSinceKey = "timelineSince" // the oldest timestamp that the requester's timeline covers, in ms
	// timelineKey holds the responder's timeline: the oldest timestamp that it covers, then the marks as stamp:age, all in
	// ms.
	timelineKey = "timeline"
)

// SyncRequest returns the fields with which this member asks a peer for a timeline that reaches further back than its
// own.
func (t *Timeline) SyncRequest() protocol.Fields {
	t.mu.RLock()
	defer t.mu.RUnlock()
	since := t.first
	if len(t.marks) == 0 {
		since = t.newestStored() + 1
	}
	return protocol.Fields{{Key: timelineSinceKey, Value: strconv.FormatInt(since, 10)}}
}

// SyncResponse returns the fields that answer a peer's SyncRequest, or nil if this member's timeline reaches no further
// back than the peer's.
func (t *Timeline) SyncResponse(request protocol.Fields) protocol.Fields {
	text, _ := request.Get(timelineSinceKey)
	since, err := strconv.ParseInt(text, 10, 64)
	t.mu.RLock()
	defer t.mu.RUnlock()
	if err != nil || len(t.marks) == 0 || t.first >= since {
		return nil
	}
	now := t.Now()
	all := strconv.FormatInt(t.first, 10)
	for _, m := range t.marks {
		all += fmt.Sprintf(" %d:%d", m.stamp, now-m.at)
	}
	return protocol.Fields{{Key: timelineKey, Value: all}}
}

// Merge takes a peer's SyncResponse, which must have just arrived. A timeline that reaches further back also covers the
// time until now, so it replaces this one. A malformed response is ignored.
func (t *Timeline) Merge(response protocol.Fields) {
	text, ok := response.Get(timelineKey)
	if !ok {
		return
	}
	words := strings.Fields(text)
	if len(words) < 2 || len(words) > marksMax+1 {
		return
	}
	first, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil {
		return
	}

	now := t.Now()
	var marks []mark
	for _, word := range words[1:] {
		var stamp, age int64
		if _, err := fmt.Sscanf(word, "%d:%d", &stamp, &age); err != nil {
			return
		}
		if n := len(marks); n > 0 && (stamp <= marks[n-1].stamp || now-age < marks[n-1].at) {
			return
		}
		marks = append(marks, mark{stamp, now - age})
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.marks) == 0 || first < t.first {
		t.first, t.marks = first, marks
	}
}
