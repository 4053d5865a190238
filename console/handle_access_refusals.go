package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// refusalSource is a Member that records the requests that access control refused.
type refusalSource interface {
	Refusals() (refusals broker.Refusals, recovered bool)
}

// getRefusals returns user names and client addresses, so its route is protected.
func (h *accessHandler) getRefusals(w http.ResponseWriter, r *http.Request) {
	m, ok := h.router.member(w, r)
	if !ok {
		return
	}
	if knows, ok := m.(refusalSource); ok {
		if refusals, recovered := knows.Refusals(); recovered {
			refusals.Requests = append(refusals.Requests, h.plainClients(r.PathValue("group"))...)
			if h.plainSince != nil {
				refusals.PlainSince = h.plainSince()
			}
			reply(w, http.StatusOK, refusals)
			return
		}
	}
	reply(w, http.StatusServiceUnavailable, failure(errRecovering))
}

// PlainConnection is the Request of a Refused that stands for connections without TLS, which tls.plain_clients admits.
const PlainConnection = "CONNECT"

// plainConnectionCode is its code in the list of a member.
const plainConnectionCode = -1

func (h *accessHandler) plainClients(group string) (all []broker.Refusal) {
	if h.plain != nil {
		all = h.plain(group)
	}
	for i := range all {
		all[i].Code, all[i].Why = plainConnectionCode, "no TLS; admitted only by tls.plain_clients"
	}
	return all
}

// Refusals asks a member which requests it did not allow, or would not have.
func (c Client) Refusals(ctx context.Context, group string) (r broker.Refusals, err error) {
	return r, c.call(ctx, http.MethodGet, groupPath(group, "refusals"), nil, &r)
}

// Access returns the users of a broker group with their rules.
func (c Client) Access(ctx context.Context, group string) (a Access, err error) {
	err = c.call(ctx, http.MethodGet, groupPath(group, "access"), nil, &a)
	return a, err
}

// Checking summarizes the requests that access control refuses, or would refuse, on all members.
type Checking struct {
	On       bool      `json:"on"` // such requests are refused; otherwise they would be
	Users    int       `json:"users"`
	Requests []Refused `json:"requests"`         // the refused requests of the last minutes, the most frequent first
	Silent   []string  `json:"silent,omitempty"` // members that did not answer, with the reason
	// Gaps says what else Requests leaves out of the period that was asked for.
	Gaps []*Sentence `json:"gaps,omitempty"`

	index map[Refused]int // in Requests, by an element without Count and Last
}

// Refused is one kind of refused request, counted over all members.
type Refused struct {
	Count   int64     `json:"count"`
	Last    time.Time `json:"last"`
	User    string    `json:"user"`
	Client  string    `json:"client"`
	Request string    `json:"request"`
	Why     string    `json:"why"`
}

// Refused asks the members of a broker group, of all for "", which requests they do not allow. It uses the credentials
// with which they were found; a token that is given here is sent to all of them.
func (c *Nodes) Refused(ctx context.Context, group, token string) *Checking {
	return c.refused(ctx, group, refusalsKept, func(admin string) Client {
		return Client{
			Address:     admin,
			Token:       token,
			Credentials: c.credentials,
		}
	})
}

// RefusedWithin is Refused for all broker groups and only the last period.
func (c *Nodes) RefusedWithin(ctx context.Context, period time.Duration) *Checking {
	all := c.refused(ctx, "", period, func(admin string) Client { return Client{Address: admin, Credentials: c.credentials} })
	all.Requests = slices.DeleteFunc(all.Requests, func(r Refused) bool { return time.Since(r.Last) > period })
	return all
}

func (c *Nodes) refused(ctx context.Context, group string, period time.Duration, client func(admin string) Client) *Checking {
	all := &Checking{On: true, Requests: []Refused{}, Silent: slices.Clone(c.Silent), index: map[Refused]int{}}
	var seen coverage
	for i := range c.Members {
		m := &c.Members[i]
		if group != "" && m.Group != group {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		known, err := client(m.Admin).Refusals(ctx, m.Group)
		cancel()
		if err != nil {
			all.Silent = append(all.Silent, fmt.Sprintf("%s of %s: %v", m.Node, m.Group, err))
			continue
		}
		all.merge(&known)
		seen.add(&known)
	}
	all.Gaps = append(seen.gaps(time.Now(), period), c.unasked(group)...)
	slices.SortStableFunc(all.Requests, func(a, b Refused) int { return cmp.Compare(b.Count, a.Count) })
	return all
}

func (c *Checking) merge(known *broker.Refusals) {
	c.On = c.On && known.Who && known.May
	c.Users = max(c.Users, known.Users)
	for i := range known.Requests {
		if r := &known.Requests[i]; known.May || r.User != "" || !managesAccess(r.Code) {
			c.add(r)
		}
	}
}

// managesAccess reports whether a request manages users or rules, or is the preflight of such a request. These are
// anonymous while the first users are created. Any other change shows by its own request.
func managesAccess(code int32) bool {
	isAuthRequest := code >= protocol.CodeAuthCreateUser && code <= protocol.CodeAuthListACL
	isPlainACLRequest := code >= protocol.CodeUpdateAndCreateACLConfig && code <= protocol.CodeGetBrokerClusterACLConfig
	return isAuthRequest || isPlainACLRequest || code == admin.CodePreflight
}

func (c *Checking) add(r *broker.Refusal) {
	name := strconv.Itoa(int(r.Code))
	if info, ok := protocol.Lookup(r.Code); ok {
		name = info.Name
	} else if r.Code == plainConnectionCode {
		name = PlainConnection
	}
	kind := Refused{User: r.User, Client: r.Client, Request: name, Why: r.Why}
	at, found := c.index[kind]
	if !found {
		at = len(c.Requests)
		c.Requests, c.index[kind] = append(c.Requests, kind), at
	}
	one := &c.Requests[at]
	one.Count += r.Count
	if r.Last.After(one.Last) {
		one.Last = r.Last
	}
}

// getChecking asks the members that this node's configuration names, on behalf of the caller.
func (h *accessHandler) getChecking(w http.ResponseWriter, r *http.Request) {
	if _, ok := h.router.member(w, r); !ok {
		return
	}
	seen, known := h.peers.onBehalfOf(r).LookAt(r.Context(), h.topology.adminPorts()), h.topology.adminPorts()
	seen.Members = slices.DeleteFunc(seen.Members, func(m NodeMember) bool { return !slices.Contains(known, m.Admin) })
	reply(w, http.StatusOK, seen.refused(r.Context(), r.PathValue("group"), refusalsKept, func(admin string) Client { return h.peers.client(r, admin) }))
}
