package raftlog

import (
	"context"
	"net"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// Recovered returns a channel that is closed when log and state are open: when Open returns, except for a member that
// waits for its group.
func (n *Node) Recovered() <-chan struct{} { return n.store.opened }

// ID is this member's identity.
func (n *Node) ID() ServerID { return n.engine.self }

// Propose adds sub-records (count of them, encoded back to back in subs) to the batch that is being gathered. subs is
// copied before Propose returns. done is called once unless an error is returned; every error wraps ErrNotAppended. It
// does not block.
func (n *Node) Propose(subs []byte, count int, done Completion) error {
	return n.proposer.propose(subs, count, done, false)
}

// ProposeReserved is Propose for what must go on when the disk is nearly full (offsets, LeaderStart, Boundary).
// SpaceOptions.Priority decides how much of the reserve it may use.
func (n *Node) ProposeReserved(subs []byte, count int, done Completion) error {
	return n.proposer.propose(subs, count, done, true)
}

// ProposeFunc is Propose for sub-records that are encoded where they stay: encode appends count of them, at most size
// bytes. It is called before ProposeFunc returns, or not at all, while other proposals wait.
func (n *Node) ProposeFunc(size, count int, encode func(dst []byte) []byte, done Completion) error {
	return n.proposer.proposeFunc(size, count, encode, done, diskspace.Ordinary)
}

// HasAbandonedEntries reports whether an entry is still in flight whose proposals got ErrUnknown because storage
// stalled. It is true from before their completions are called until the entry is applied or the leadership is lost.
// Meanwhile proposals are refused with ErrStalled. It costs one atomic read.
func (n *Node) HasAbandonedEntries() bool { return n.proposer.hasAbandoned() }

// Space says how much the log can still take on this member's disk. It is the zero value while the storage is not open.
func (n *Node) Space() commitlog.Space {
	if !n.store.isOpen() {
		return commitlog.Space{}
	}
	return n.store.log.Space()
}

// WaitApplied returns when the member has applied index or ctx ends.
func (n *Node) WaitApplied(ctx context.Context, index offset.Index) error {
	return n.applied.wait(ctx, n.fate.stopped, func() bool { return n.store.isOpen() && n.engine.appliedIndex() >= index })
}

// Leadership returns the current knowledge and a channel that is closed when it changes.
func (n *Node) Leadership() (Leadership, <-chan struct{}) { return n.leadership.get() }

// Installing reports whether this member is replacing its log and state by a snapshot. It knows no leader meanwhile.
func (n *Node) Installing() bool { return n.engine.switching.Load() }

// LeaseValid reports whether this member is the leader and heard from a quorum within the lease, by the monotonic
// clock. It is false while leadership is being handed over and while storage is stalled. It costs two atomic reads.
func (n *Node) LeaseValid() bool { return n.lease.valid() }

// ConfirmLeader calls done once. It is true when a quorum has confirmed that this member was the leader after the call:
// what it has applied then holds all that was acknowledged before. It is false when this member does not lead, or its
// lease is suspended. The answer takes a round trip, or the lease when nobody answers. done may run before
// ConfirmLeader returns, or on a goroutine of the Node; it must not block.
func (n *Node) ConfirmLeader(done func(leads bool)) { n.lease.confirm(done) }

// ConfirmWithout returns nil when the group can do without a member, named by node or by full ServerID. A majority of
// the voters has answered this leader after the call then, and the member does not count in it. Neither do members that
// are about to stop (Decline).
func (n *Node) ConfirmWithout(ctx context.Context, member string) error {
	return n.members.sufficeWithout(ctx, member)
}

// TransferLeadership hands leadership to the named member, or to the fittest and most advanced voter if name is empty.
// It returns when this member no longer leads, or with the reason why it still does. Proposals are refused meanwhile.
func (n *Node) TransferLeadership(ctx context.Context, name string) error {
	return n.members.transfer(ctx, name)
}

// Decline has this member refuse leadership that is handed to it from now on, and leave elections to the others as long
// as they hold any: it is about to stop. It still votes, and still stands when raft's timer says so. Leaders no longer
// count on it in ConfirmWithout and when they change the members.
func (n *Node) Decline() { n.declines.Store(true) }

// ReadFailed says that this member could not serve a read which another member can. A leader hands over.
func (n *Node) ReadFailed() { n.damage.failRead() }

// Declines reports whether Decline is in effect.
func (n *Node) Declines() bool { return n.declines.Load() }

// Accept ends what Decline began.
func (n *Node) Accept() { n.declines.Store(false) }

// AddMember adds the instance that answers at addr as a non-voter and promotes it once it has caught up, if voter. It
// returns when the change is committed (non-voter) or the promotion is. A member of the same name stays: it is removed
// when the new one votes (add before remove).
func (n *Node) AddMember(ctx context.Context, name, addr string, voter bool) error {
	return n.members.add(ctx, name, addr, voter)
}

// RemoveMember removes a member by name or by full ServerID.
func (n *Node) RemoveMember(ctx context.Context, member string) error {
	return n.members.remove(ctx, member)
}

// DemoteMember makes a voter a non-voter.
func (n *Node) DemoteMember(ctx context.Context, member string) error {
	return n.members.demote(ctx, member)
}

// KnownLevel returns the highest feature level that every member of the group's configuration knows, as far as they
// were met since this process started: 0 if one was not.
func (n *Node) KnownLevel() uint32 {
	in := n.engine.running()
	if in == nil {
		return 0
	}
	known := n.opts.Level
	for _, id := range n.engine.others() {
		known = min(known, in.peer(id).Level())
	}
	return known
}

// OpenStream opens an authenticated stream to another member's Raft listener, served by its OnStream. The caller closes
// it.
func (n *Node) OpenStream(ctx context.Context, to ServerID) (net.Conn, error) {
	return n.net.Peer(raft.ServerID(to)).Stream(ctx)
}

// DialGuest opens a stream to the Raft listener at addr, which belongs to a member of another group and is served by
// its OnGuest. Both sides prove that they know secret, which is that of the other group. The caller closes the stream.
func (n *Node) DialGuest(ctx context.Context, addr, group string, secret []byte) (net.Conn, error) {
	return n.net.DialGuest(ctx, addr, group, secret)
}

// TryAsGuest names the members for which DialGuest may be needed. They are tried when a secret or certificate of this
// member changes, and once a minute. hosts must not block.
func (n *Node) TryAsGuest(hosts func() (group string, addresses []string, secret []byte)) {
	n.net.TryAsGuest(hosts)
}

// GuestErrors returns, by address, which secret or certificate has made the last of those tries fail.
func (n *Node) GuestErrors() map[string]string { return n.net.HostErrors() }

// DialGuest is Node.DialGuest for a process that has no member. It uses Group, Secret, Secrets, Dial and Level of o.
func DialGuest(ctx context.Context, addr string, o Options) (net.Conn, error) {
	o.EnsureDefaults()
	return wire.DialGuest(ctx, o.Dial, o.Level, addr, o.Group, keyring.Of(o.Secrets, o.Secret).Own())
}

// Lineage identifies the history of the group's log. It is the same on all members, and changes when the group is
// restored from a backup or recovered.
func (n *Node) Lineage() string { return n.dir.lineage().String() }
