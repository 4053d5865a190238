package produce

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/relay"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A client sends a reply to any broker group, but a requester is connected only to those that have its topics. Not all
// clients try another broker group after a failure. So the leader first asks all other broker groups which of them has
// the requester, and then passes the reply to one. It remembers that broker group for the next replies.

// relayStepKey is the extField that marks a reply from another broker group. Such a reply is not passed on again.
const relayStepKey = "raftmq.relayStep"

// The values of relayStepKey.
const (
	stepFind    = "find"    // it has no body, and succeeds as soon as the reply could be delivered
	stepDeliver = "deliver" // it fails at once with CONSUMER_NOT_ONLINE if the requester is not connected
)

func relayStepOf(r *rpc.Request) string {
	if step, _ := r.Ext.Get(relayStepKey); r.Forwarded {
		return step
	}
	return ""
}

// Lead keeps the streams to the other broker groups while this member is the leader.
func (h *replier) Lead(ctx context.Context) {
	finder := newRequesterFinder(relay.New(h.relayOptions))
	h.elsewhere.Store(finder)
	<-ctx.Done()
	h.elsewhere.Store(nil)
	finder.groups.Close()
}

// passOn sends r to the broker group of its requester, or parks it until that is found. It returns false, and leaves r
// to the caller, if no other broker group has the requester. unknown is the answer if r runs out of time.
func (h *replier) passOn(r *rpc.Request, to replyAddress, unknown error) bool {
	if h.state.FeatureLevel() < state.LevelRules { // the others would refuse, and a dead member would delay that answer
		return false
	}

	finder, left := h.elsewhere.Load(), time.Until(r.Deadline)
	if finder == nil || left <= 0 || len(to.client) > clients.IDMax || len(to.user) > clients.IDMax {
		return false
	}
	key := searchKey{replyAddress{strings.Clone(to.client), strings.Clone(to.user)}, r.Account.UserName()}
	group, searching := finder.find(key, r)
	if group == "" {
		if searching {
			h.gate.Park(r, unknown)
		}
		return searching
	}
	finder.groups.Send(group, relay.Request(r, protocol.Field{Key: relayStepKey, Value: stepDeliver}), left, func(resp *remoting.Command, err error) {
		defer r.Recover()
		switch {
		case errors.Is(err, remoting.ErrTimeout):
			r.Fail(rpc.Refuse(rpc.ErrSystem, "push reply message to %sfail.", to.client))
		case err != nil, resp.Code == protocol.ConsumerNotOnline, resp.Code == protocol.GoAway: // a requester drops a second reply
			finder.forget(key)
			h.gate.Park(r, unknown)
		case resp.Code != protocol.Success:
			finder.forget(key)
			r.Respond(resp.Code, resp.Remark, rpc.WithoutMemberKeys(resp.Ext), nil)
		default:
			r.Reply(resp)
		}
	})
	return true
}

// searchesMax is how many requesters of other broker groups are remembered. The least recently used is forgotten first.
const searchesMax = 8192

// searchKey includes the user who replies, because the result of a search depends on that user's permissions.
type searchKey struct {
	to   replyAddress
	user string
}

// search is a question to all other broker groups. It is guarded by requesterFinder.mu.
type search struct {
	began   time.Time
	pending int    // broker groups that have not answered
	group   string // the first that has the requester
}

// requesterFinder finds the broker group to which a requester is connected.
type requesterFinder struct {
	groups *relay.Client

	mu       sync.Mutex
	searches *simplelru.LRU[searchKey, *search]
}

func newRequesterFinder(groups *relay.Client) *requesterFinder {
	searches, _ := simplelru.NewLRU[searchKey, *search](searchesMax, nil) // fails only for a size below 1
	return &requesterFinder{groups: groups, searches: searches}
}

// find returns the broker group that has the requester of the reply r, or else whether a search is under way. It does
// not block. A failed search is repeated if it began before r arrived, because the requester may have connected since.
func (f *requesterFinder) find(key searchKey, r *rpc.Request) (group string, searching bool) {
	f.mu.Lock()
	if known, ok := f.searches.Get(key); ok {
		if s := *known; s.group != "" || s.pending > 0 || !s.began.Before(r.Received) {
			f.mu.Unlock()
			return s.group, s.pending > 0
		}
	}
	f.mu.Unlock()
	return "", f.begin(key, r)
}

// begin starts a search, and returns false if there is no other broker group.
func (f *requesterFinder) begin(key searchKey, r *rpc.Request) bool {
	groups := f.groups.Groups()
	s := &search{began: time.Now(), pending: len(groups)}
	f.mu.Lock()
	f.searches.Add(key, s)
	f.mu.Unlock()
	req := relay.Request(r, protocol.Field{Key: relayStepKey, Value: stepFind})
	req.Body = nil
	for _, group := range groups {
		f.groups.Send(group, req, r.Deadline.Sub(r.Received), func(resp *remoting.Command, err error) {
			f.mu.Lock()
			defer f.mu.Unlock()
			s.pending--
			if err == nil && resp.Code == protocol.Success && s.group == "" {
				s.group = group
			}
			if isBroken := err != nil && !errors.Is(err, remoting.ErrNotSent); isBroken { // another member may know more
				s.began = time.Time{}
			}
		})
	}
	return len(groups) > 0
}

func (f *requesterFinder) forget(key searchKey) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.searches.Remove(key)
}
