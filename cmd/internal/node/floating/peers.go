package floating

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// report is what has changed on a node since its previous report on the same stream. An empty one is a heartbeat.
type report struct {
	State  *state       `json:"state,omitempty"`
	Opened []Connection `json:"opened,omitempty"`
	Closed []Connection `json:"closed,omitempty"`
}

// peers exchanges reports with the other nodes.
type peers struct {
	o       *Options
	changed wait.Bell // the result of states has changed
	tasks   sync.WaitGroup

	mu          sync.Mutex
	all         map[string]*peer
	own         *state
	connections map[Connection]bool // the connections of this node
	subscribers map[*subscriber]bool
}

// peer is another node. Its fields after stop are guarded by peers.mu.
type peer struct {
	name, address string
	stop          context.CancelFunc

	stream      context.Context // ends when the node is no longer heard
	hangUp      context.CancelFunc
	silence     int                 // ticks since the last report, or since the dial
	state       *state              // nil while the node is not heard
	connections map[Connection]bool // they outlast the stream, since they matter once the node is dead
}

// subscriber is a node that receives the reports of this one.
type subscriber struct {
	due     wait.Bell
	sent    *state
	changes map[Connection]bool // true: opened
}

func newPeers(o *Options) *peers {
	return &peers{
		o:           o,
		changed:     wait.NewBell(),
		all:         map[string]*peer{},
		own:         &state{},
		connections: map[Connection]bool{},
		subscribers: map[*subscriber]bool{},
	}
}

// tick follows the list of nodes, and hangs up on the silent ones. A new connection does not inherit TCP's back-off.
func (ps *peers) tick(ctx context.Context, nodes []Node) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	former := ps.all
	ps.all = map[string]*peer{}
	for _, n := range nodes {
		if p := former[n.Name]; p != nil && p.address == n.Peer {
			ps.all[n.Name] = p
			delete(former, n.Name)
			if p.silence++; p.silence > timeoutTicks {
				p.hangUp()
			}
		} else if n.Name != ps.o.Self {
			following, stop := context.WithCancel(ctx)
			p := &peer{name: n.Name, address: n.Peer, stop: stop, hangUp: func() {}}
			ps.all[n.Name] = p
			ps.tasks.Go(func() { ps.follow(following, p) })
		}
	}
	for _, p := range former {
		p.stop()
	}
}

// follow receives the reports of p until ctx ends. A broken stream counts at once, because its process has usually
// died.
func (ps *peers) follow(ctx context.Context, p *peer) {
	for first, refused := true, false; ctx.Err() == nil; first = false {
		stream, hangUp := context.WithCancel(ctx)
		ps.mu.Lock()
		p.stream = stream
		p.hangUp = hangUp
		p.silence = 0
		ps.mu.Unlock()
		err := ps.receive(stream, p)
		if stream.Err() != nil {
			err = errors.New("no report within floating.timeout")
		}
		hangUp()
		ps.mu.Lock()
		wasHeard := p.state != nil
		p.state = nil
		ps.mu.Unlock()
		if wasHeard {
			ps.changed.Ring()
		}
		isNewRefusal := errors.Is(err, errRefused) && !refused
		if ctx.Err() == nil && (first || wasHeard || isNewRefusal) {
			ps.o.Logger.Warn("no contact with a node", "node", p.name, "address", p.address, "error", err)
		}
		refused = errors.Is(err, errRefused)
		pause(ctx, ps.o.Timeout/timeoutTicks/2)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (ps *peers) receive(ctx context.Context, p *peer) error {
	conn, err := ps.o.Dial(ctx, p.address)
	if err != nil {
		return err
	}
	defer closeWith(ctx, conn)()
	if err := call(conn, ps.o.secrets().Own(), request{From: ps.o.Self, To: p.name}); err != nil {
		return err
	}
	for reports, connections := json.NewDecoder(conn), map[Connection]bool{}; ; {
		var r report
		if err := reports.Decode(&r); err != nil {
			return err
		}
		ps.mu.Lock()
		p.silence, p.connections = 0, connections
		for _, c := range r.Opened {
			connections[c] = true
		}
		for _, c := range r.Closed {
			delete(connections, c)
		}
		if r.State != nil {
			p.state = r.State
			ps.changed.Ring()
		}
		ps.mu.Unlock()
	}
}

// closeWith closes conn when ctx ends or the result is called.
func closeWith(ctx context.Context, conn net.Conn) func() {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	return func() {
		stop()
		conn.Close()
	}
}

// serve answers other nodes until ctx ends. relayed takes over the connections that carry a client.
func (ps *peers) serve(ctx context.Context, relayed func(net.Conn, request)) {
	context.AfterFunc(ctx, func() { ps.o.Listener.Close() })
	acceptAll(ctx, ps.o.Listener, func(conn net.Conn) {
		ps.tasks.Go(func() {
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			switch r, err := answer(conn, ps.o.secrets(), ps.o.Self); {
			case err != nil:
				ps.o.Logger.Debug("refused a connection", "from", conn.RemoteAddr(), "error", err)
			case r.Service == "":
				ps.send(ctx, conn)
			default:
				relayed(conn, r)
				return
			}
			conn.Close()
		})
	})
}

// send writes reports to conn until that fails or ctx ends. Even the first one waits for the Manager, so that a node
// whose Manager hangs stays silent.
func (ps *peers) send(ctx context.Context, conn net.Conn) {
	ps.mu.Lock()
	s := &subscriber{due: wait.NewBell(), changes: maps.Clone(ps.connections)}
	ps.subscribers[s] = true
	ps.mu.Unlock()
	for reports, err := json.NewEncoder(conn), error(nil); err == nil; {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-s.due:
			conn.SetWriteDeadline(time.Now().Add(handshakeTime))
			err = reports.Encode(ps.nextReport(s))
		}
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.subscribers, s)
}

func (ps *peers) nextReport(s *subscriber) (r report) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if s.sent != ps.own {
		r.State, s.sent = ps.own, ps.own
	}
	for c, opened := range s.changes {
		if opened {
			r.Opened = append(r.Opened, c)
		} else {
			r.Closed = append(r.Closed, c)
		}
	}
	s.changes = map[Connection]bool{}
	return r
}

// report makes a report go to every subscriber.
func (ps *peers) report() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for s := range ps.subscribers {
		s.due.Ring()
	}
}

// publish reports the state of this node at once, if it has changed.
func (ps *peers) publish(own *state) {
	ps.mu.Lock()
	changed := !reflect.DeepEqual(own, ps.own)
	if changed {
		ps.own = own
	}
	ps.mu.Unlock()
	if changed {
		ps.report()
	}
}

// noteConnection puts a connection of this node into the next reports.
func (ps *peers) noteConnection(c Connection, opened bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.connections[c] = true
	if !opened {
		delete(ps.connections, c)
	}
	for s := range ps.subscribers {
		s.changes[c] = opened
	}
}

// states returns the states of the nodes that are heard.
func (ps *peers) states() map[string]*state {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	all := map[string]*state{}
	for name, p := range ps.all {
		if p.state != nil {
			all[name] = p.state
		}
	}
	return all
}

// connectionsTo returns the connections to an address that other nodes had when they were last heard.
func (ps *peers) connectionsTo(address netip.Addr) (all []Connection) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.all {
		for c := range p.connections {
			if c.Local.Addr() == address {
				all = append(all, c)
			}
		}
	}
	return all
}

// find returns a copy of any node that is heard and matches, or nil.
func (ps *peers) find(matches func(*peer) bool) *peer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.all {
		if p.state != nil && matches(p) {
			return new(*p)
		}
	}
	return nil
}
