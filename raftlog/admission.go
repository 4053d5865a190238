package raftlog

import (
	"bytes"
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
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const (
	// reportsWait is the longest time that a new leader waits for the disk reports of its followers.
	reportsWait = 250 * time.Millisecond
	// commitStall is how long an entry may stay uncommitted before no voter counts as dispensable.
	commitStall = 500 * time.Millisecond
	// overdraftsPerReserve divides the reserve to give what consumers may take of the space that is set aside. While
	// essential entries fill that space, its last count is too high, and consumers are not to be refused for that.
	overdraftsPerReserve = 16
)

// admission turns the disk reports of the voters into the limits of the leader's proposer (design D45).
type admission struct {
	opts     *Options
	running  func() *instance
	own      *spaceWatch
	proposer *proposer
	updated  wait.Bell

	mu          sync.Mutex
	term        uint64 // the term of the leadership to which the fields below belong
	reports     map[ServerID][]byte
	absentSince map[ServerID]time.Time
	voters      []ServerID
	needs       diskspace.Needs
	setAside    int64 // see diskspace.Needs.Claim
	group       diskspace.Group
	groupTerm   uint64 // in which group was gathered
	dispensable []diskspace.Voter
	awaited     offset.Index // an entry that was appended before awaitedAt
	awaitedAt   time.Time
	settled     basis // the basis of the last update, if the passing of time alone cannot change its result
}

// basis is what an update depends on, besides the followers. It stays the same while the group is idle.
type basis struct {
	own                *measurement
	first, end         offset.Physical
	term, commit       uint64
	appended, setAside int64
	needs              diskspace.Needs
}

// Disks measures this member's disk, and returns what it knows as the leader about the disks of the voters. ok is false
// if the free space is unknown. It may wait for the disk.
func (n *Node) Disks() (g diskspace.Group, ok bool) {
	n.space.measure()
	n.admission.mu.Lock()
	defer n.admission.mu.Unlock()
	return n.admission.group, n.admission.group.Leader.ID != "" && n.space.last.Load().encoded != nil
}

// CommitSpace is Space for the voter with the least room among those that a commit needs, once it has stored all that
// was proposed. Oldest is that of the voter which has deleted the most.
func (n *Node) CommitSpace() commitlog.Space {
	n.admission.mu.Lock()
	g := n.admission.group
	n.admission.mu.Unlock()
	_, underWay := n.proposer.progress()
	end, s := n.store.log.NextPosition(), n.Space()
	g.Leader.Report = diskspace.Report{End: end, Preallocated: s.Preallocated, Free: s.Free, Reserve: s.ReserveBytes}
	tightest := g.Tightest(func(r diskspace.Report) int64 { return int64(r.End) + r.Preallocated + r.Free })
	after := tightest.Project(0, end+offset.Physical(underWay))
	s.Preallocated = after.Preallocated
	s.Free = max(after.Free, 0)
	s.ReserveBytes = after.Reserve
	for _, v := range g.Followers {
		s.Oldest = max(s.Oldest, v.Oldest)
	}
	return s
}

// SnapshotBytes returns the size of this member's newest snapshot, or 0 if it has none that can be read.
func (n *Node) SnapshotBytes() int64 {
	image, ok, _ := n.store.images.newest()
	if !ok {
		return 0
	}
	defer image.Close()
	return image.meta.stateBytes
}

// SnapshotBytesAt is SnapshotBytes for the snapshot at an index.
func (n *Node) SnapshotBytesAt(index offset.Index) int64 {
	meta, err := n.store.images.meta(index)
	if err != nil {
		return 0
	}
	return meta.stateBytes
}

// isShort reports whether a follower's disk is so full that it would refuse sends as the leader, or soon would.
func (a *admission) isShort(id ServerID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	needs := a.needs
	needs.Copies += needs.Successor
	return slices.ContainsFunc(a.group.Followers, func(v diskspace.Voter) bool { return v.ID == string(id) && needs.IsShort(v.Report) })
}

func (a *admission) hasFullFollower() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.group.Followers, func(v diskspace.Voter) bool { return v.Full })
}

// SetAside tells the leader what room to keep. The caller repeats it about once a second.
func (n *Node) SetAside(needs diskspace.Needs) {
	a := n.admission
	defer a.update()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.needs, a.setAside = needs, needs.Claim(a.group.Tightest(needs.Left).Report)
}

// SetAsideBytes returns the free space above the reserve that sends must leave on this member's disk, for all groups
// on it. It does no I/O.
func (n *Node) SetAsideBytes() int64 {
	a := n.admission
	note, _ := n.space.leaderNote()
	if in := a.running(); in != nil && in.leads() {
		a.mu.Lock()
		note.SetAside = a.needs.Total() // the note has only what exists of it
		a.mu.Unlock()
	}
	return n.space.last.Load().Promised + note.SetAside
}

// AwaitDiskReports returns when this new leader knows whether a majority has room, after at most reportsWait, or when
// ctx ends. The requests that have waited for a leader would otherwise be admitted without regard to the followers.
func (n *Node) AwaitDiskReports(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reportsWait)
	defer cancel()
	for !n.admission.update() {
		select {
		case <-n.admission.updated:
		case <-ctx.Done():
			return
		}
	}
}

// note returns what a heartbeat tells a member whose program knows the given feature level.
func (a *admission) note(to raft.ServerID, level uint32) []byte {
	if !a.opts.reportsDisk(level) {
		return nil
	}
	note, _ := a.own.leaderNote()
	a.mu.Lock()
	defer a.mu.Unlock()
	note = a.withNeedsLocked(note)
	isNonVoter := len(a.voters) > 0 && !slices.Contains(a.voters, ServerID(to))
	note.Dispensable = isNonVoter || slices.ContainsFunc(a.dispensable, func(v diskspace.Voter) bool { return v.ID == string(to) })
	return note.Encode()
}

// withNeedsLocked returns note with what this group asks of the other groups on a disk.
func (a *admission) withNeedsLocked(note diskspace.Note) diskspace.Note {
	note.SetAside = a.setAside
	note.Copies = a.needs.Copies
	note.LongCopy = a.needs.LongCopy
	note.KeepsUnread = a.needs.KeepsUnread
	return note
}

// reported takes the report from the response to a heartbeat of the given term.
func (a *admission) reported(from raft.ServerID, term uint64, report []byte) {
	a.mu.Lock()
	a.beginLocked(term)
	old, known := a.reports[ServerID(from)]
	changed := term == a.term && (!known || !bytes.Equal(old, report))
	if changed {
		a.reports[ServerID(from)], a.settled = report, basis{}
	}
	a.mu.Unlock()
	if changed {
		a.update()
		a.updated.Ring()
	}
}

// beginLocked forgets what was learned before term.
func (a *admission) beginLocked(term uint64) {
	if term > a.term {
		inherited, _ := a.own.leaderNote()
		a.term = term
		a.reports = map[ServerID][]byte{}
		a.setAside = inherited.SetAside
		a.awaited = 0
		a.absentSince, a.needs = map[ServerID]time.Time{}, diskspace.Needs{Copies: inherited.Copies}
	}
}

// update sets the limits of the proposer if this member leads, and reports whether it has the reports that it needs.
func (a *admission) update() (informed bool) {
	in := a.running()
	if in == nil || !in.leads() {
		return true
	}
	note, _ := a.own.leaderNote()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.beginLocked(in.raft.CurrentTerm())
	appended, _ := a.proposer.progress() // before the end of the log, so that no entry is overlooked
	own, end := a.own.last.Load(), in.log.NextPosition()
	now := basis{own, note.First, end, a.term, in.raft.CommitIndex(), appended, a.setAside, a.needs}
	if now == a.settled && !slices.ContainsFunc(a.voters, func(id ServerID) bool { return id != in.id && !in.peer(id).Reachable() }) {
		return true
	}
	silent := a.gatherLocked(in, own.Report, note.First, end)

	var limits diskLimits
	for p := range diskspace.Essential {
		room := func(r diskspace.Report) int64 { return a.needs.Room(r, p) }
		tightest := a.group.Tightest(room)
		limits[p] = diskLimit{bytes: appended + room(tightest.Report), node: tightest.Node, free: tightest.Free}
		outside := func(r diskspace.Report) int64 { return r.Room(p, a.needs.KeptFrom(r, p)) }
		tightest = a.group.Tightest(outside)
		limits[p].setAsideFrom, limits[p].overdraft = appended+outside(tightest.Report), tightest.Reserve/tightest.Logs()/overdraftsPerReserve
	}
	limits[diskspace.Ordinary].remark = own.remark
	a.proposer.setLimits(limits)
	a.own.setNote(a.withNeedsLocked(diskspace.Note{}), true)

	a.dispensable = nil
	if a.commitsLocked(in) {
		_, a.dispensable = a.group.Split(diskspace.Outlook)
	}
	a.settled = basis{}
	if len(a.group.Absent) == 0 && offset.Index(now.commit) >= in.log.LastIndex() && !a.needs.IsShort(a.group.Leader.Report) {
		a.settled = now
	}
	hasMajority := len(a.group.Followers) >= a.group.FollowersNeeded
	return silent == 0 || (hasMajority && limits[diskspace.Ordinary].bytes > appended)
}

// gatherLocked sets a.group. It returns the number of voters that may be reachable but have not answered in this term.
func (a *admission) gatherLocked(in *instance, own diskspace.Report, first, end offset.Physical) (silent int) {
	voter := func(id ServerID, r diskspace.Report) diskspace.Voter {
		return diskspace.Voter{Report: r.Project(first, end), ID: string(id), Node: id.Name()}
	}
	a.voters, a.groupTerm = in.voters(), a.term
	a.group = diskspace.Group{Leader: voter(in.id, own), FollowersNeeded: len(a.voters) / 2}
	for _, id := range a.voters {
		if id == in.id {
			continue
		}
		encoded, answered := a.reports[id]
		var last *diskspace.Voter
		if r, ok := diskspace.DecodeReport(encoded); ok {
			last = new(voter(id, r))
		}
		if reachable := in.peer(id).Reachable(); !reachable || !answered {
			if reachable {
				silent++
			}
			a.absentSince[id] = cmp.Or(a.absentSince[id], time.Now())
			a.group.Absent = append(a.group.Absent, diskspace.Absentee{Since: a.absentSince[id], Last: last, ID: string(id)})
			continue
		}

		delete(a.absentSince, id)
		if last != nil {
			a.group.Followers = append(a.group.Followers, *last)
		} else {
			a.group.FollowersNeeded = max(a.group.FollowersNeeded-1, 0)
		}
	}

	if a.needs.Redundancy {
		a.group = a.group.WithSimilarDisks()
	}
	return silent
}

// commitsLocked reports whether the entries that were appended commitStall ago are committed.
func (a *admission) commitsLocked(in *instance) bool {
	if offset.Index(in.raft.CommitIndex()) >= a.awaited {
		a.awaited, a.awaitedAt = in.log.LastIndex(), time.Now()
	}
	return time.Since(a.awaitedAt) < commitStall
}

// fullDisks returns the voters whose disks are too full to lead. The leader is among them only if its own disk alone
// keeps the group from accepting sends. Its successor must then have a second reserve to spare, so that equal disks do
// not pass the leadership around.
func (a *admission) fullDisks(in *instance) []ServerID {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.groupTerm != in.raft.CurrentTerm() {
		return nil
	}
	var short, tight []ServerID
	for _, v := range a.group.Followers {
		id := ServerID(v.ID)
		if a.needs.IsShort(v.Report) {
			short = append(short, id)
		} else if diskspace.Outlook(v.Report)-a.needs.Total() < v.Reserve {
			tight = append(tight, id)
		}
	}
	roomy := len(a.group.Followers) - len(short) - len(tight)
	if a.needs.IsShort(a.group.Leader.Report) && roomy > len(a.voters)/2 {
		return slices.Concat(short, tight, []ServerID{in.id})
	}
	return short
}

// diskLimits has a limit for each priority but the highest.
type diskLimits [diskspace.Essential]diskLimit

type diskLimit struct {
	bytes  int64  // the limit of proposer.admitted
	node   string // whose disk sets the limit
	free   int64  // the free space of that disk
	remark string // replaces node and free in the refusal

	setAsideFrom int64 // the value of proposer.admitted at which the space that is set aside begins
	overdraft    int64 // how much of that space proposals of this priority may take
}

// overdraws reports whether a consumer's proposal after admitted bytes lies in the space that is set aside.
func (ls *diskLimits) overdraws(p diskspace.Priority, admitted int64) bool {
	isConsumer := p == diskspace.Consuming || p == diskspace.Unblocking
	return ls != nil && isConsumer && ls[p].overdraft > 0 && admitted >= ls[p].setAsideFrom
}

// refusal returns why a proposal of size bytes is refused after admitted bytes, or "" if it is not. A proposal may
// cross the limit of its priority, so that its size does not decide, but never into the room for essential entries.
func (ls *diskLimits) refusal(p diskspace.Priority, admitted, overdrawn, size int64) string {
	if ls == nil || p == diskspace.Essential {
		return ""
	}
	switch l := ls[p]; {
	case admitted < l.bytes && admitted+size <= ls[diskspace.Administrative].bytes && (!ls.overdraws(p, admitted) || overdrawn+size <= l.overdraft):
		return ""
	case l.remark != "":
		return l.remark
	case p == diskspace.Ordinary:
		return fmt.Sprintf("node %s, which a commit needs, has only %d MiB free", l.node, max(l.free, 0)>>20)
	default:
		return fmt.Sprintf("the rest of the disk reserve of node %s is kept for freeing space", l.node)
	}
}
