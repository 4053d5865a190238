package session

import (
	"context"
	"math"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
	"google.golang.org/grpc/peer"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// SessionExpiry is how long a client may be silent before its session ends, as for the clients of a broker. A
	// client that returns later gets a new session.
	SessionExpiry = 120 * time.Second
	// SessionScan is how often silent clients are looked for.
	SessionScan = 5 * time.Second
	// LeaveMax bounds the clean-up after a client has gone. Brokers do the rest when its connections close and its
	// leases end.
	LeaveMax = 3 * time.Second
	// ClientIDMax is the longest id in bytes; a longer one is refused.
	ClientIDMax = 1024
)

// sessionID names a session. Any client can claim any client id, so sessions belong to users: a request reaches the
// session of a user only with credentials that are accepted. Requests with other credentials get a session of their
// own, and brokers decide about what it asks.
type sessionID struct {
	ID       string     // as the client says it
	user     string     // "" without credentials
	host     netip.Addr // the host of a user: its rules may depend on it, and brokers see one address for a session
	rejected bool       // its credentials were not accepted
}

// Consumer is what a session keeps for the messages that its client receives.
type Consumer interface {
	// Identify is brokers.Identity.Identify.
	Identify(*remoting.Command) *remoting.Command
	// Held returns how many messages the client holds as a push consumer.
	Held() int
	// IsFull reports whether the client is a push consumer with slow jobs that holds as many messages as it may.
	IsFull() bool
	// StreamEnded is called when a telemetry stream of the client has ended.
	StreamEnded()
	// Abandon is called before a session ends whose client has not said good-bye.
	Abandon()
}

// Session is one client, whatever its connections. To brokers it looks like a client of their own.
type Session struct {
	Cluster *brokers.Cluster
	table   *Table
	sessionID
	from     net.Addr // the source address of its first request
	came     time.Time
	Version  string // as the client says it
	Language protocol.Language
	seen     atomic.Int64 // its last request, ns since came: a wall clock may be set
	uses     atomic.Int32 // its open requests and streams, and one while it holds messages; see idle.go

	Brokers      *brokers.Client
	Consumer     Consumer
	Registration registration
	Telemetry    telemetryRelay
	Liveness     liveness
	Connections  connectionHistory

	wasEvicted   atomic.Bool
	declaredType atomic.Int32 // the pb.ClientType of its settings or heartbeats

	Left  chan struct{}  // closed when it has ended
	polls sync.WaitGroup // the calls of Poll; none begins once hasLeft is set

	mu      sync.Mutex
	atEnd   []func(ctx context.Context)
	hasLeft bool
}

func (t *Table) newSession(ctx context.Context, id sessionID) *Session {
	s := &Session{
		Cluster:   t.cluster,
		table:     t,
		sessionID: id,
		came:      time.Now(),
		Version:   brokers.Header(ctx, "x-mq-client-version"),
		Language:  protocol.LanguageOf(strings.ToUpper(brokers.Header(ctx, "x-mq-language"))),
		Left:      make(chan struct{}),
	}
	if from, ok := peer.FromContext(ctx); ok {
		s.from = from.Addr
	}
	s.Registration.session, s.Telemetry.session, s.Liveness.session = s, s, s
	s.Registration.presence.publishes = map[string]bool{}
	s.Consumer = t.options.NewConsumer(s)
	s.Brokers = t.cluster.NewClient(brokers.Identity{
		From:     s.from,
		Language: s.Language,
		Handler:  remoting.HandlerFunc(s.Telemetry.serve),
		Identify: s.Consumer.Identify,
	})
	return s
}

// ClientType returns the type that the client has declared, which is unspecified until its settings or a heartbeat have
// arrived.
func (s *Session) ClientType() pb.ClientType { return pb.ClientType(s.declaredType.Load()) }

// heard records that the client has sent a request.
func (s *Session) heard() {
	s.seen.Store(int64(time.Since(s.came)))
	s.Liveness.told.Store(int32(present))
}

// Silence returns the time since the last request of the client.
func (s *Session) Silence() time.Duration { return time.Since(s.came) - time.Duration(s.seen.Load()) }

func (s *Session) expired() bool { return s.Liveness.absence() > SessionExpiry }

// WhenLeaving registers a function that is called when the session ends, while its connections to brokers are still
// open. If the session has already ended, the function is called at once.
func (s *Session) WhenLeaving(do func(ctx context.Context)) {
	s.mu.Lock()
	left := s.hasLeft
	if !left {
		s.atEnd = append(s.atEnd, do)
	}
	s.mu.Unlock()
	if left {
		ctx, cancel := context.WithTimeout(context.Background(), LeaveMax)
		defer cancel()
		do(ctx)
	}
}

// HasEnded reports whether the session has begun to leave.
func (s *Session) HasEnded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasLeft
}

// Poll runs a request for messages on a goroutine of its own. The connections to brokers stay open until it returns,
// even if the session ends. It returns ErrLeft if the session has already ended.
func (s *Session) Poll(ask func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasLeft {
		return ErrLeft
	}
	s.polls.Go(ask)
	return nil
}

// ErrLeft ends a request whose session has ended.
var ErrLeft = convert.Refuse(pb.Code_PROXY_TIMEOUT, "the client has said good-bye, or was silent for long")

// leave ends the session. It calls the functions of WhenLeaving, unregisters the client, and closes the connections.
func (s *Session) leave(ctx context.Context) {
	s.mu.Lock()
	todo := s.atEnd
	s.atEnd, s.hasLeft = nil, true
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LeaveMax)
	defer cancel()
	for _, do := range todo {
		do(ctx)
	}
	mayContinue := s.Cluster.IsStopping() || s.Liveness.hasMoved() || s.wasEvicted.Load() // then it has lost only its connection
	if !mayContinue {
		s.Registration.unregisterAll(ctx)
	}
	close(s.Left)
	s.Cluster.Serving.Go(s.close)
}

// close closes the connections to brokers once no poll is under way, so that messages that arrive late can be given
// back.
func (s *Session) close() {
	polled := make(chan struct{})
	go func() {
		s.polls.Wait()
		close(polled)
	}()
	select {
	case <-polled:
	case <-s.Cluster.Stopping:
	}
	s.Brokers.Close()
	<-polled
}

// Options configure a Table.
type Options struct {
	SessionsMax     int
	OnLimit         func() // may be nil
	MessageBytesMax func() int
	NewConsumer     func(*Session) Consumer
	// Complete returns the settings of a client with what the server has to say. It must register the client.
	Complete func(context.Context, *Session, *pb.Settings) *pb.Settings
}

// Table has the clients by id.
type Table struct {
	cluster       *brokers.Cluster
	options       Options
	authenticator *authenticator

	mu   sync.RWMutex
	byID map[sessionID]*Session

	// Sessions in the order in which they became idle. Some may be in use again.
	idle      *simplelru.LRU[*Session, struct{}]
	connected *simplelru.LRU[*Session, struct{}] // those that are no consumers, and may have connections to brokers
}

// NewTable returns a table without sessions.
func NewTable(cluster *brokers.Cluster, o Options) *Table {
	idle, _ := simplelru.NewLRU[*Session, struct{}](math.MaxInt, nil)
	connected, _ := simplelru.NewLRU[*Session, struct{}](math.MaxInt, nil)
	return &Table{
		cluster:       cluster,
		options:       o,
		authenticator: newAuthenticator(cluster),
		byID:          map[sessionID]*Session{},
		idle:          idle,
		connected:     connected,
	}
}

// Of returns the session of the client that a request came from; a new client gets one. The caller must release it.
func (t *Table) Of(ctx context.Context) (*Session, error) {
	id := brokers.Header(ctx, "x-mq-client-id")
	switch {
	case strings.TrimSpace(id) == "":
		return nil, convert.Refuse(pb.Code_CLIENT_ID_REQUIRED, "header x-mq-client-id is missing: it has to name the client")
	case len(id) > ClientIDMax:
		return nil, convert.Refuse(pb.Code_CLIENT_ID_REQUIRED, "header x-mq-client-id has %d bytes, at most %d are possible", len(id), ClientIDMax)
	}
	key, err := t.identify(ctx, id)
	if err != nil {
		return nil, err
	}
	s := t.use(key)
	if s == nil {
		if s, err = t.enter(ctx, key); err != nil {
			return nil, err
		}
	}
	s.heard()
	s.Connections.note(ConnectionOf(ctx))
	return s, nil
}

func (t *Table) find(id sessionID) *Session {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byID[id]
}

// identify says which session a request with a client id may use.
func (t *Table) identify(ctx context.Context, id string) (sessionID, error) {
	c := brokers.CredentialsOf(ctx)
	if c == nil {
		return sessionID{ID: id}, nil
	}
	key, used := sessionID{ID: id, user: c.User()}, ""
	if from, ok := peer.FromContext(ctx); ok {
		if tcp, ok := from.Addr.(interface{ AddrPort() netip.AddrPort }); ok {
			key.host = tcp.AddrPort().Addr()
		}
	}
	if s := t.find(key); s != nil {
		if last := s.Brokers.Admitted.Load(); last != nil {
			used = last.Broker
		}
	}
	accepted, err := t.authenticator.accepts(ctx, c, used)
	key.rejected = !accepted
	return key, err
}

func (t *Table) enter(ctx context.Context, id sessionID) (*Session, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.byID[id]; s != nil {
		s.uses.Add(1)
		return s, nil
	}
	if most := t.options.SessionsMax; len(t.byID) >= most && !t.evictLocked() {
		if report := t.options.OnLimit; report != nil {
			report()
		}
		return nil, convert.Refuse(pb.Code_TOO_MANY_REQUESTS, "%d clients are connected, no more are possible", most)
	}
	s := t.newSession(ctx, id)
	s.uses.Add(1)
	t.byID[id] = s
	return s, nil
}

// Count returns the number of sessions.
func (t *Table) Count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.byID)
}

// remove takes a session out of the table, and reports false if it was already removed.
func (t *Table) remove(s *Session) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[s.sessionID] != s {
		return false
	}
	t.removeLocked(s)
	return true
}

func (t *Table) removeLocked(s *Session) {
	delete(t.byID, s.sessionID)
	t.idle.Remove(s)
	t.connected.Remove(s)
}

// End closes the session of a client that has left.
func (t *Table) End(ctx context.Context, s *Session) {
	if t.remove(s) {
		s.leave(ctx)
	}
}

// Expire withdraws silent clients from their brokers, and later ends their sessions, until ctx ends.
func (t *Table) Expire(ctx context.Context) {
	tick := time.NewTicker(SessionScan)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			t.endAll(ctx, (*Session).expired)
			t.each(func(s *Session) bool { return s.Liveness.isUntold() }, func(s *Session) { s.Liveness.tell(ctx) })
			t.each(func(s *Session) bool { return s.Telemetry.hasOldLimit() }, func(s *Session) { s.Telemetry.tellLimit() })
			t.each((*Session).needsNoBrokers, func(s *Session) { s.Brokers.Disconnect() })
		}
	}
}

// endAll ends the sessions that are chosen, side by side, and waits for it. Their clients have not said good-bye, so
// they keep their messages.
func (t *Table) endAll(ctx context.Context, chosen func(*Session) bool) {
	t.each(chosen, func(s *Session) {
		s.Consumer.Abandon()
		t.End(ctx, s)
	})
}

// each calls do concurrently for the sessions for which chosen is true, and waits for the calls.
func (t *Table) each(chosen func(*Session) bool, do func(*Session)) {
	var all sync.WaitGroup
	t.mu.RLock()
	for _, s := range t.byID {
		if chosen(s) {
			all.Go(func() { do(s) })
		}
	}
	t.mu.RUnlock()
	all.Wait()
}

// Close ends all sessions.
func (t *Table) Close() { t.endAll(context.Background(), func(*Session) bool { return true }) }

type sessionKey struct{}

// NewContext returns the context for a request of the client of s.
func NewContext(ctx context.Context, s *Session) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

// Of returns the session in the context of a request.
func Of(ctx context.Context) *Session { return ctx.Value(sessionKey{}).(*Session) }
