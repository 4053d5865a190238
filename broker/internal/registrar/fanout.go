package registrar

import (
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// FanOutTimeout is how long a tool may take to send the same request to every broker name in a route.
	FanOutTimeout = 5 * time.Second
	// fanOutSpread is how far apart the requests may arrive when a tool sends them all at once.
	fanOutSpread = 200 * time.Millisecond
)

// FanOuts lets the leader recognize copies of one request. Some tools send the same request to every broker name in a
// topic's route, to merge the responses or to make each broker act. Follower aliases lead to different members of one
// broker group, so the leader gets the request once directly and once through each follower. A request that arrives by
// the same path again starts a new fan-out. So does every request from raftmq's own client, which sees only the broker
// group's real name, and may reach a different member under it after a leadership transfer. FanOuts is safe for
// concurrent use.
type FanOuts struct {
	hasAliases func() bool // reports whether the routes list follower aliases
	members    func() int  // the size of the broker group, which is the number of its broker names

	mu     sync.Mutex
	recent map[requestKey]*FanOut
}

// NewFanOuts returns an empty tracker. hasAliases reports whether the routes list follower aliases.
func NewFanOuts(hasAliases func() bool, members func() int) *FanOuts {
	return &FanOuts{hasAliases: hasAliases, members: members}
}

// fanOutsMax limits how many fan-outs are remembered.
const fanOutsMax = 1024

// FanOut is the set of copies of one request that a tool sent to the broker names of this broker group.
type FanOut struct {
	ID       int64 // random and positive
	Hash     int64 // the hash of the request and its sender, equal on all members; 0 if the request has no copies
	began    time.Time
	single   bool // the request has no copies
	arrivals []arrival
	response []byte // see SetResponse
}

// arrival is the path by which one copy of a request arrived.
type arrival struct {
	stream uint64         // the stream from the forwarding member; 0 if the copy came directly
	client netip.AddrPort // the address of the tool's connection
}

// includes reports whether a request that arrives by path r, elapsed after the start of the fan-out, belongs to it. A
// second request through the same member belongs to it only within repeatWindow and from the same client connection.
// That happens because the aliases of members that are down also lead to the follower with the lowest id.
func (f *FanOut) includes(r arrival, elapsed, repeatWindow time.Duration) bool {
	return elapsed < FanOutTimeout && !slices.ContainsFunc(f.arrivals, func(was arrival) bool {
		return was.stream == r.stream && (elapsed >= repeatWindow || was.client != r.client)
	})
}

// requestKey is equal for all copies of one request.
type requestKey struct {
	code   int32
	client netip.Addr
	header string
}

// JoinChange returns the fan-out of a request that changes something. header is the decoded header of r, by which
// copies are recognized. first is true if r starts the fan-out. Tools send such copies one after the other, so those
// through one follower are limited by the number of aliases, and not by fanOutSpread.
func (f *FanOuts) JoinChange(r *rpc.Request, header any) (fanOut *FanOut, first bool) {
	aliases := f.members() - 1
	return f.join(r, header, func(earlier *FanOut) time.Duration {
		forwarded := 0
		for _, a := range earlier.arrivals {
			if a.stream != 0 {
				forwarded++
			}
		}
		if r.Forwarded && forwarded < aliases {
			return FanOutTimeout
		}
		return 0
	})
}

// join returns the fan-out that r belongs to. repeatWindow returns how long further copies of a fan-out may arrive
// through the same member.
func (f *FanOuts) join(r *rpc.Request, header any, repeatWindow func(*FanOut) time.Duration) (fanOut *FanOut, first bool) {
	fresh := &FanOut{ID: 1 + rand.Int64N(math.MaxInt64), began: time.Now(), arrivals: []arrival{{client: r.Client}}}
	if r.Forwarded {
		fresh.arrivals[0].stream = r.Conn.ID()
	}
	if fresh.single = !f.hasAliases() || r.Language == protocol.Go; fresh.single {
		return fresh, true
	}
	key := requestKey{r.Code, r.Client.Addr().Unmap(), fmt.Sprintf("%+v", header)}
	hash := fnv.New64a()
	fmt.Fprint(hash, key.code, key.client, key.header)
	fresh.Hash = int64(hash.Sum64())
	f.mu.Lock()
	defer f.mu.Unlock()
	fanOut = f.recent[key]
	if fanOut != nil && fanOut.includes(fresh.arrivals[0], fresh.began.Sub(fanOut.began), repeatWindow(fanOut)) {
		fanOut.arrivals = append(fanOut.arrivals, fresh.arrivals[0])
		return fanOut, false
	}
	if len(f.recent) >= fanOutsMax || f.recent == nil {
		f.recent = map[requestKey]*FanOut{} // fan-outs in progress may be served twice
	}
	f.recent[key] = fresh
	return fresh, true
}

// ServeOnce calls serve for one copy of a fanned-out request and skip for the others. A copy that came directly is
// always served, so that two tools that send the same request at once each get a result. If no copy comes directly
// within fanOutSpread, the first forwarded one is served; its callback then runs on another goroutine.
func (f *FanOuts) ServeOnce(r *rpc.Request, header any, serve, skip func()) {
	fanOut, first := f.join(r, header, func(*FanOut) time.Duration { return fanOutSpread })
	switch {
	case !r.Forwarded || fanOut.single:
		serve()
	case !first:
		skip()
	default:
		time.AfterFunc(fanOutSpread, func() {
			defer r.Recover()
			if f.hasDirect(fanOut) {
				skip()
			} else {
				serve()
			}
		})
	}
}

// hasDirect reports whether one of the copies came directly.
func (f *FanOuts) hasDirect(fanOut *FanOut) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(fanOut.arrivals, func(a arrival) bool { return a.stream == 0 })
}

// SetResponse stores a response body for the later copies of a fan-out.
func (f *FanOuts) SetResponse(fanOut *FanOut, response []byte) {
	f.mu.Lock()
	fanOut.response = response
	f.mu.Unlock()
}

// Response returns the body that SetResponse stored for a fan-out, or nil if there is none yet.
func (f *FanOuts) Response(fanOut *FanOut) []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fanOut.response
}
