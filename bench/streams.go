package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
)

// streams send the messages of a run in which each has one attempt, so that an attempt is a measurement. There is one stream for each
// connection and broker; a lane belongs to a connection. A stream that fails is opened again, to whoever leads then.
type streams struct {
	links    *links
	settings *Settings
	dial     func(ctx context.Context, addr string) (net.Conn, error)

	brokers []string // by index
	paths   []path   // which messages take in turn
	lines   []line   // connection by connection, each with all brokers
	lanes   []*sending
	ending  *frameTemplate // of transactions; nil: nothing is to be ended
	part    *frameTemplate // the properties of a message in a batch
	timer   func() int64
	unique  []byte // the beginning of every message's id
	uniques atomic.Uint64

	compressor client.Compressor

	stale wait.Bell // a send failed, the route may be old
}

// line is the place of a stream.
type line struct {
	broker   string
	template *frameTemplate
	open     atomic.Pointer[stream]
}

// sending is what a lane has in flight.
type sending struct {
	lane *lane
	path path
	done func(client.SendResult, error)
	f    filling
	half bool // it begins a transaction

	batch, properties []byte // see streams.batch
}

// liteStride is a prime above liteTopicsMax. Steps of that size reach every lite topic once, in a scattered order.
const liteStride = 2_654_435_761

// reopenPause is the pause before a stream that failed is opened again.
const reopenPause = 50 * time.Millisecond

// watchPause bounds how often failures make the tool ask for the route.
const watchPause = 100 * time.Millisecond

// openStreams connects to the leaders of all brokers of the topic.
func (r *running) openStreams(ctx context.Context) (*streams, error) {
	s := &streams{links: r.links, settings: r.settings, dial: r.target.Dial, timer: r.timer, lanes: make([]*sending, r.settings.Concurrency), stale: wait.NewBell()}
	if s.dial == nil {
		d := net.Dialer{Timeout: r.settings.Timeout.Duration}
		s.dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	var ids message.UniqueIDs
	s.unique = []byte(ids.Next()[:20])
	if err := s.findPaths(ctx); err != nil {
		return nil, err
	}
	s.part = cut(propertiesOf(r.settings))
	s.lines = make([]line, r.settings.Connections*len(s.brokers))
	for i := range s.lines {
		l := &s.lines[i]
		l.broker = s.brokers[i%len(s.brokers)]
		var err error
		if l.template, err = newTemplate(r.settings, l.broker, r.target); err != nil {
			return nil, err
		}
	}
	var err error
	s.ending, err = newEnding(s.settings, r.target)
	return s, err
}

// connect opens every stream and keeps all of them until the run ends. It returns when each has been opened once.
func (s *streams) connect(ctx context.Context, r *running) error {
	opened := make(chan error, len(s.lines))
	r.goBeside(context.WithoutCancel(ctx), func(ctx context.Context) {
		var keeping sync.WaitGroup
		for i := range s.lines {
			keeping.Go(func() { s.keep(ctx, i, opened) })
		}
		keeping.Go(func() { s.watch(ctx) })
		keeping.Wait()
	})
	for range s.lines {
		if err := <-opened; err != nil {
			return err
		}
	}
	return nil
}

// keep runs a line's stream and opens it again when it failed, until ctx ends. It tells opened about the first time.
func (s *streams) keep(ctx context.Context, i int, opened chan<- error) {
	for first := true; ctx.Err() == nil; first = false {
		st, err := s.dialLeader(ctx, i, !first)
		if err == nil {
			s.lines[i].open.Store(st)
		}
		if first {
			opened <- err
		}
		switch {
		case err == nil:
			st.run(ctx)
		case first:
			return
		}
		pause(ctx, reopenPause)
	}
}

// watch asks for the route after failures, and closes the streams to brokers that do not lead any more: one that is frozen keeps its connections.
func (s *streams) watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.stale:
		}
		if now, err := s.fetchMasters(ctx, true); err == nil {
			for i := range s.lines {
				st := s.lines[i].open.Load()
				if addr, ok := now[s.lines[i].broker]; ok && st != nil && st.addr != addr {
					st.close(errMoved)
				}
			}
		}
		pause(ctx, watchPause)
	}
}

// dialLeader opens a stream to the leader of a line's broker; fresh asks for the route.
func (s *streams) dialLeader(ctx context.Context, i int, fresh bool) (*stream, error) {
	l := &s.lines[i]
	dialling, cancel := context.WithTimeout(ctx, s.settings.Timeout.Duration)
	defer cancel()
	now, err := s.fetchMasters(dialling, fresh)
	if err != nil {
		return nil, err
	}
	addr, ok := now[l.broker]
	if !ok {
		return nil, fmt.Errorf("%w: broker %s has no leader", client.ErrNoRoute, l.broker)
	}
	conn, err := s.dial(dialling, addr)
	if err != nil {
		return nil, err
	}
	connection := i / len(s.brokers)
	lanes := (len(s.lanes) - connection + s.settings.Connections - 1) / s.settings.Connections
	return newStream(addr, conn, lanes, s.settings.Timeout.Duration, func(slot int, a ack, err error) {
		s.answered(slot*s.settings.Connections+connection, a, err)
	}), nil
}

// send sends body, which is copied, as the lane's message and calls done once.
func (s *streams) send(l *lane, body []byte, done func(client.SendResult, error)) {
	m := s.lanes[l.id]
	if m == nil {
		m = &sending{lane: l, f: filling{unique: append(slices.Clone(s.unique), make([]byte, 12)...)}}
		s.lanes[l.id] = m
	}
	m.path, m.done = s.paths[l.seq%int64(len(s.paths))], done
	l.size = int64(len(body) * s.settings.perSend())
	m.f.queue, m.f.born = s.links.queues[m.path.queue].ID, time.Now().UnixMilli()
	s.number(m, l.seq)
	hex48(m.f.unique[20:], s.uniques.Add(1))
	switch {
	case s.settings.compresses():
		body = s.compressor.Compress(body)
	case s.settings.Batch > 1:
		body = s.batch(m, body)
	}
	if s.settings.Delay.Duration > 0 {
		m.f.timer = s.timer()
	}
	m.half = s.ending != nil
	if err := s.request(m, s.line(m).template, body); err != nil {
		done(client.SendResult{}, err)
	}
}

// number gives the next message its number in the run, which says its key, its tag and its lite topic.
func (s *streams) number(m *sending, n int64) {
	m.f.number = n
	if s.settings.Tags > 0 {
		m.f.tag = n % int64(s.settings.Tags)
	}
	if count := int64(s.settings.LiteTopics); count > 0 {
		m.f.lite = n % count * liteStride % count
	}
}

// line is where the lane's message goes.
func (s *streams) line(m *sending) *line {
	return &s.lines[m.lane.id%s.settings.Connections*len(s.brokers)+m.path.broker]
}

func (s *streams) request(m *sending, t *frameTemplate, body []byte) error {
	st := s.line(m).open.Load()
	if st == nil {
		return fmt.Errorf("%w: %w", remoting.ErrNotSent, errNoStream)
	}
	return st.send(m.lane.id/s.settings.Connections, t, &m.f, body)
}

func (s *streams) answered(lane int, a ack, err error) {
	m := s.lanes[lane]
	if err == nil && m.half {
		m.half, m.f.half, m.f.place = false, a.offset, a.place
		if err = s.request(m, s.ending, nil); err == nil {
			return
		}
	}
	if err != nil {
		s.stale.Ring()
	}
	if err != nil || s.settings.waits() {
		a.offset = -1
	}
	m.done(client.SendResult{Queue: s.links.queues[m.path.queue], QueueOffset: offset.Queue(a.offset)}, err)
}

// hex48 writes the low 48 bits of n as 12 upper-case digits.
func hex48(dst []byte, n uint64) {
	const digits = "0123456789ABCDEF"
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], n)
	for i, b := range raw[2:] {
		dst[2*i], dst[2*i+1] = digits[b>>4], digits[b&15]
	}
}
