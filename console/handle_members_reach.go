package console

import (
	"context"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/internal/machine"
)

const (
	// dialTimeout limits a connection attempt to another member.
	dialTimeout = time.Second
	// reachTTL is how long a result is cached, so that many requests do not open many connections.
	reachTTL = time.Second
)

// Reach is one element of the response to GET /v1/groups/{group}/reach: whether this member can connect to another
// member's Raft and client ports.
type Reach struct {
	Node   string `json:"node"`
	Raft   Dialed `json:"raft"`
	Client Dialed `json:"client"`
}

// Dialed is an attempt to open a connection.
type Dialed struct {
	Address string `json:"address,omitempty"` // "": not known
	Error   string `json:"error,omitempty"`
	Refused bool   `json:"refused,omitempty"` // the host answers, and nothing listens there
}

// Reach asks a member which others it can dial.
func (c Client) Reach(ctx context.Context, group string) ([]Reach, error) {
	var r []Reach
	return r, c.call(ctx, http.MethodGet, groupPath(group, "reach"), nil, &r)
}

// reachCache has the latest results by broker group.
type reachCache struct {
	sync.Mutex
	answers map[string][]Reach
	at      map[string]time.Time
}

func (h *memberHandler) getReach(w http.ResponseWriter, r *http.Request) {
	m, ok := h.router.member(w, r)
	if !ok {
		return
	}
	st := m.Status()
	h.reachCache.Lock()
	defer h.reachCache.Unlock()
	if time.Since(h.reachCache.at[st.Name]) > reachTTL {
		h.reachCache.answers[st.Name], h.reachCache.at[st.Name] = h.reach(context.WithoutCancel(r.Context()), st), time.Now()
	}
	reply(w, http.StatusOK, h.reachCache.answers[st.Name])
}

// reach dials all other members in parallel. The addresses never come from the request.
func (h *memberHandler) reach(ctx context.Context, st broker.Status) []Reach {
	all := h.topology.reachTargets(st)
	var wg sync.WaitGroup
	for i := range all {
		for _, d := range []*Dialed{&all[i].Raft, &all[i].Client} {
			wg.Go(func() { d.dial(ctx) })
		}
	}
	wg.Wait()
	return all
}

// reachTargets lists the other members of the Raft configuration and of the cluster file. Only the file has their
// client addresses.
func (t *topology) reachTargets(st broker.Status) []Reach {
	all := []Reach{}
	add := func(node, raft string) {
		for _, known := range all {
			if known.Node == node {
				return
			}
		}
		if node == st.Node {
			return
		}
		r := Reach{Node: node, Raft: Dialed{Address: raft}}
		if t.addresses != nil {
			ofFile, client := t.addresses(st.Name, node)
			r.Client.Address = client
			if raft == "" {
				r.Raft.Address = ofFile
			}
		}
		all = append(all, r)
	}

	for _, m := range st.Raft.Members {
		add(nodeOf(string(m.ID)), m.Address)
	}
	if t.nodeNames != nil {
		for _, node := range t.nodeNames(st.Name) {
			add(node, "")
		}
	}
	return all
}

func (d *Dialed) dial(ctx context.Context) {
	if d.Address == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := machine.Dial(ctx, d.Address)
	if err != nil {
		d.Error, d.Refused = err.Error(), errno.Is(err, syscall.ECONNREFUSED)
		return
	}
	conn.Close()
}
