package raftlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// A copy is the backlog that a leader sends to a member without a vote. The leader holds it back, not the receiver,
// because only the leader knows for sure that no commit waits for that member.

const (
	// A member's answer about its room counts for grantTime, and for at most grantBytesMax.
	grantTime     = time.Second
	grantBytesMax = 64 << 20
	// copyCheck is how often a request that waits looks at its limits and at the members.
	copyCheck = 100 * time.Millisecond
	// creditBytesMax bounds the burst of a copy that has been slower than its rate.
	creditBytesMax = 32 << 20
	// baseBytes is for the files whose size does not follow the log: the databases, and the slots of the key index.
	baseBytes = 8 << 20
)

// ErrNoRoom wraps ErrNotAppended: the disk of a new member cannot take the log.
var ErrNoRoom = fmt.Errorf("not enough disk space%.0w", ErrNotAppended)

// CopyLimits say how a member without a vote catches up. By default it does so at full speed while its disk has room.
type CopyLimits struct {
	// Rate is in bytes per second, on top of what the group appends meanwhile, so that every copy ends. 0 is unlimited.
	Rate        int64
	IgnoreSpace bool // neither refuse the member nor pause for lack of room
	// Joining says that the member is to become a voter, so that its copy lasts until then. That of any other member is
	// complete once it has the entry that added it.
	Joining bool
}

// LimitCopy sets the limits that apply to the member of that name whenever this member leads. They are not replicated.
func (n *Node) LimitCopy(name string, limits CopyLimits) { n.copies.limits.Store(name, limits) }

// MemberBytes estimates the disk space that a new member needs for a log of logBytes: the log, its indexes, its other
// files, the active and the spare segment, and the margin that the copy leaves free.
func (n *Node) MemberBytes(logBytes int64) int64 { return n.copies.memberBytes(logBytes) }

// copies limits the copies that this member sends, and reports its room for the one that it receives.
type copies struct {
	opts   *Options
	engine *engine
	limits sync.Map // by name, CopyLimits
	states sync.Map // by ServerID, *copyState
}

// copyState belongs to raft's goroutine that replicates to one member in one term, except for mu.
type copyState struct {
	term uint64

	credit     int64 // bytes that the rate allows
	creditedAt time.Time
	logEnd     offset.Physical // the log end of the leader at creditedAt

	room    wire.Room // the member's last answer, less what it had yet to store
	granted int64     // bytes admitted since that answer
	askedAt time.Time

	wasPaused bool // in this term

	mu struct {
		sync.Mutex
		heldAt time.Time // when a request last had to wait
		paused string
	}
}

func (c *copies) limitsOf(name string) CopyLimits {
	stored, _ := c.limits.Load(name)
	limits, _ := stored.(CopyLimits)
	limits.IgnoreSpace = limits.IgnoreSpace || c.opts.Room == nil
	return limits
}

func (c *copies) memberBytes(logBytes int64) int64 {
	return baseBytes + logBytes + logBytes/16 + 2*commitlog.SegmentBytesMax(c.opts.SegmentBytes, logBytes) + c.margin(logBytes)
}

// margin returns what a member with a log of logBytes may allocate at once: a segment, and early on its other files.
func (c *copies) margin(logBytes int64) int64 {
	return commitlog.SegmentBytesMax(c.opts.SegmentBytes, logBytes) + max(baseBytes-logBytes, 0)
}

// room implements wire.Member.Room.
func (c *copies) room() wire.Room {
	r := wire.AnyRoom()
	if c.opts.Room != nil {
		if spare, known := c.opts.Room(); known {
			r.Spare = spare
		}
	}
	if store := c.engine.store; store.isOpen() {
		r.Held = int64(store.log.NextPosition() - store.log.FirstPosition())
	}
	return r
}

// checkRoom returns ErrNoRoom if the instance at addr is not a member yet, and its disk cannot take the log.
func (c *copies) checkRoom(ctx context.Context, in *instance, name, addr string) error {
	if c.limitsOf(name).IgnoreSpace {
		return nil
	}
	id, room, err := in.net.Room(ctx, name, addr)
	if err != nil || in.has(ServerID(id)) {
		return err
	}
	logBytes := int64(in.log.NextPosition() - in.log.FirstPosition())
	need := c.memberBytes(logBytes)
	if rejoins(in, name) { // its disk may become as full as the leader's, as it was before
		need = logBytes + min(c.room().Spare, 0)
	}
	if need -= room.Held; need > room.Spare {
		return fmt.Errorf("%w: the copy needs about %d MiB, and %s", ErrNoRoom, max(need, 0)>>20+1, describeRoom(name, room))
	}
	return nil
}

// rejoins reports whether a member without a vote replaces a voter of the same name.
func rejoins(in *instance, name string) bool {
	return slices.ContainsFunc(in.voters(), func(voter ServerID) bool { return voter.Name() == name })
}

// isNewToDisk reports whether b belongs to a log that the member's disk has not held before. Only such a copy pauses:
// a disk that normally stays at its minimum would never have room for a member that merely catches up.
func (s *copyState) isNewToDisk(in *instance, b wire.Backlog, limits CopyLimits) bool {
	if rejoins(in, ServerID(b.To).Name()) {
		return false
	}
	reached, _ := in.fsm.history.at(b.After)
	complete := slices.ContainsFunc(reached.Servers, func(server raft.Server) bool { return server.ID == b.To })
	return !complete || limits.Joining || s.wasPaused // retention may move a paused copy past the entry that added it
}

func describeRoom(name string, r wire.Room) string {
	return fmt.Sprintf("%s has %d MiB above store.disk_free_min", name, max(r.Spare, 0)>>20)
}

// admit implements wire.Member.AdmitBacklog.
func (c *copies) admit(ctx context.Context, b wire.Backlog) bool {
	id := ServerID(b.To)
	for {
		in, limits := c.engine.running(), c.limitsOf(id.Name())
		if in == nil {
			return true
		}
		server, err := in.member(string(id))
		switch s := c.stateOf(id); {
		case err != nil:
			return s == nil // raft would send a removed member the whole rest of its copy
		case server.Suffrage == raft.Voter || (c.opts.Room == nil && limits.Rate == 0):
			c.states.Delete(id)
			return true
		case !in.leads() || in.raft.CurrentTerm() != b.Term:
			return false
		case s == nil || s.term != b.Term:
			c.states.Store(id, &copyState{term: b.Term, creditedAt: time.Now(), logEnd: in.log.NextPosition()})
		case c.try(ctx, in, s, b, limits):
			return true
		case !wait.Sleep(ctx, copyCheck) || max(b.After, 1) < in.log.FirstIndex():
			return false // if retention has overtaken the copy, a newer snapshot frees what the member holds
		}
	}
}

func (c *copies) stateOf(id ServerID) *copyState {
	stored, _ := c.states.Load(id)
	s, _ := stored.(*copyState)
	return s
}

// try reports whether b may be sent now, and if so charges it.
func (c *copies) try(ctx context.Context, in *instance, s *copyState, b wire.Backlog, limits CopyLimits) bool {
	now, end := time.Now(), in.log.NextPosition()
	earned := min(now.Sub(s.creditedAt), time.Second).Seconds()*float64(limits.Rate) + float64(end-s.logEnd)
	s.credit = int64(min(float64(s.credit)+earned, float64(b.Bytes+creditBytesMax+limits.Rate/4)))
	s.creditedAt, s.logEnd = now, end

	paused := ""
	if !limits.IgnoreSpace && s.isNewToDisk(in, b, limits) {
		paused = c.shortage(ctx, in, s, b)
		s.wasPaused = s.wasPaused || paused != ""
	}
	ok := paused == "" && (limits.Rate == 0 || s.credit >= b.Bytes)
	if ok {
		s.credit, s.granted = s.credit-b.Bytes, s.granted+b.Bytes
	}
	if paused != "" || limits.Rate == 0 {
		s.credit = 0
	}
	s.mu.Lock()
	was := s.mu.paused
	s.mu.paused = paused
	if !ok {
		s.mu.heldAt = time.Now()
	}
	s.mu.Unlock()
	if was == "" && paused != "" {
		c.opts.Logger.Warn("copy paused", "member", b.To, "reason", paused)
	} else if was != "" && paused == "" {
		c.opts.Logger.Info("copy resumed", "member", b.To)
	}
	return ok
}

// shortage says why the member's disk cannot take b, or returns "".
func (c *copies) shortage(ctx context.Context, in *instance, s *copyState, b wire.Backlog) string {
	name, peer := ServerID(b.To).Name(), in.peer(ServerID(b.To))
	fits := func() bool {
		size := s.granted + b.Bytes
		if b.Snapshot {
			return 2*size <= s.room.Spare+s.room.Held // it is stored, and then unpacked
		}
		return size+size/4+c.margin(s.room.Held+size) <= s.room.Spare // small messages add a quarter in indexes
	}
	isGrantUsedUp := func() bool { return s.granted > 0 && (s.granted >= grantBytesMax || !fits()) }

	if time.Since(s.askedAt) >= grantTime || isGrantUsedUp() {
		match, _, _ := peer.Progress(b.Term)
		_, room, err := in.net.Room(ctx, name, peer.Address())
		if err != nil {
			wait.Sleep(ctx, grantTime)
			return fmt.Sprintf("%s does not report its disk space: %v", name, err)
		}
		stored, errStored := in.log.DataPosition(match + 1)
		sent, errSent := in.log.DataPosition(b.After + 1)
		if match > 0 && !b.Snapshot && cmp.Or(errStored, errSent) == nil {
			room.Spare -= max(int64(sent-stored), 0) // still in the pipeline
		}
		s.room = room
		s.granted = 0
		s.askedAt = time.Now()
	}
	if fits() {
		return ""
	}
	return describeRoom(name, s.room) + ", which is too little to go on; the copy resumes when there is space"
}

// held reports whether the copy to a member waits for one of its limits, and the reason if that is disk space.
func (c *copies) held(id ServerID) (paused string, held bool) {
	s := c.stateOf(id)
	if s == nil {
		return "", false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.mu.heldAt) > 2*grantTime {
		return "", false
	}
	return s.mu.paused, true
}

// pinnedMatch is engine.matchOf for pins.floor. No log is pinned for a copy that is paused, or that would make the
// other groups on this member's disk delete theirs, or by a member that no longer leads.
func (c *copies) pinnedMatch(id ServerID) offset.Index {
	if in := c.engine.running(); in != nil && in.raft.State() != raft.Leader {
		return c.engine.store.log.LastIndex()
	}
	if paused, _ := c.held(id); paused != "" || (c.stateOf(id) != nil && c.room().Spare < 0) {
		return c.engine.store.log.LastIndex()
	}
	return c.engine.matchOf(id)
}
