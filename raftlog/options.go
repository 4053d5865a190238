package raftlog

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// Peer is a configured member: its name and where its Raft listener is ("host:port").
type Peer struct{ Name, Address string }

// Options configure a Node. Zero values take defaults.
type Options struct {
	FS  vfs.FS
	Dir string // holds identity, commitlog/, images/, stable.db
	// RealDir is Dir for bbolt, which needs real files. Default Dir.
	RealDir string

	Group string // broker name, for logs and the handshake
	Name  string // this node
	Peers []Peer // in member order; the first bootstraps
	// Absent are peers that a restore does without: it is made on the first of the others, and the group begins as soon
	// as those run, if they are a majority. The absent ones must be added later. Only a restore reads it.
	Absent []string
	// Resolve maps a member's name to its address when Peers does not have it. Optional.
	Resolve func(name string) (addr string, ok bool)
	// ForgetAddresses drops the addresses that the member has learned in earlier runs, because they may now belong to
	// the broker group of which it is a copy.
	ForgetAddresses bool

	Listener net.Listener
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Secret   []byte // shared secret of the handshake; empty only if Insecure or the listener is loopback
	// Secrets lets Secret change while the member runs. It returns the secrets that new connections may prove, first the
	// one that this member uses. Optional; while it returns none, Secret applies.
	Secrets  func() [][]byte
	Insecure bool
	// CertificatesVersion returns a text that changes with the TLS certificates of Listener and Dial, so that new ones are
	// tried at once. Optional.
	CertificatesVersion func() string

	HeartbeatTimeout   time.Duration // default 500 ms
	ElectionTimeout    time.Duration // default 500 ms
	LeaderLeaseTimeout time.Duration // default 250 ms
	// ElectionOffset rotates the order in which followers stand for election when the leader's process has died: with 1, the second follower goes first. It
	// should be the same on all members. Groups that are led by one node get different successors if their offsets differ.
	ElectionOffset int

	SegmentBytes   int64
	Flush          commitlog.Flush
	FlushInterval  time.Duration
	TailCacheBytes int64
	ReserveBytes   int64
	Space          SpaceOptions
	Fitness        FitnessOptions
	// ScrubRate is how many bytes a second of the sealed segments, and of the images, are read and verified in the background; 0: none.
	ScrubRate int64

	// EntryBytesMax (1 MiB), EntriesInFlight (2) and QueueBytesMax (64 MiB) bound the proposer (design D7).
	EntryBytesMax   int
	EntriesInFlight int
	QueueBytesMax   int64

	// Room returns how much more this member's disk can take without harm to the groups on it. A leader does not add a
	// member that lacks the room, and pauses its copy; see CopyLimits. If it is nil on either of them, space is ignored.
	Room func() (bytes int64, known bool)

	// GroupTime returns the group's clock in ms for the envelope of the batch being closed (design D16); nil means 0.
	GroupTime func() int64
	// WallTime returns the wall clock in ms since 1970 for the same envelope; nil means that of the machine.
	WallTime func() int64

	// Level is the highest feature level that this program knows (default 1), and GroupLevel returns the one that the group stands at.
	Level      uint32
	GroupLevel func() uint32
	// LevelMax returns the feature level at which this member holds the group, or 0. It may be nil.
	LevelMax func() uint32

	// AfterRecovery returns the sub-records with which a restored or recovered group continues its log, and their number. They are applied before anything that
	// a leader of the new group proposes, and may be written again after a crash. nil means none.
	AfterRecovery func() (subs []byte, count int)

	Applier Applier
	// NewReplay, if set, lets the member rebuild a snapshot that no other member can provide.
	NewReplay func() Replay
	// OnStream serves a stream that another member opened with OpenStream. It owns conn.
	OnStream func(from ServerID, conn net.Conn)
	// OnGuest serves a stream that a member of another group opened with DialGuest. conn is closed when it returns.
	OnGuest func(conn net.Conn)
	// OnNotice hears what people may ask about later. It may be called from any goroutine. Only for damage may it take a while, as the member leaves the group then.
	OnNotice func(Notice)
	Logger   hclog.Logger

	// Founder is asked before this member bootstraps or joins a group. If it is nil, Peers alone decide.
	Founder Founder
}

// EnsureDefaults fills zero values in place.
func (o *Options) EnsureDefaults() {
	o.Space.ensureDefaults()
	if o.RealDir == "" {
		o.RealDir = o.Dir
	}
	if o.HeartbeatTimeout == 0 {
		o.HeartbeatTimeout = 500 * time.Millisecond
	}
	if o.ElectionTimeout == 0 {
		o.ElectionTimeout = o.HeartbeatTimeout
	}
	if o.LeaderLeaseTimeout == 0 {
		o.LeaderLeaseTimeout = o.HeartbeatTimeout / 2
	}
	if o.EntryBytesMax == 0 {
		o.EntryBytesMax = 1 << 20
	}
	if o.EntriesInFlight == 0 {
		o.EntriesInFlight = 2
	}
	if o.QueueBytesMax == 0 {
		o.QueueBytesMax = 64 << 20
	}
	if o.Level == 0 {
		o.Level = 1
	}
	if o.GroupLevel == nil {
		o.GroupLevel = func() uint32 { return 1 }
	}
	if o.GroupTime == nil {
		o.GroupTime = func() int64 { return 0 }
	}
	if o.WallTime == nil {
		o.WallTime = func() int64 { return time.Now().UnixMilli() }
	}
	o.Fitness.ensureDefaults(o.WallTime)
	if o.Dial == nil {
		o.Dial = resolve.Dial
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
}

// Validate returns every problem at once.
func (o *Options) Validate() error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	require(o.FS != nil, "no file system")
	require(o.Dir != "", "no directory")
	require(o.Applier != nil, "no applier")
	require(validName(o.Name), "member name %q: 1 to 64 letters, digits, dots, dashes and underscores", o.Name)
	require(o.Group != "" && len(o.Group) <= nameBytesMax, "group name %q: 1 to %d bytes", o.Group, nameBytesMax)
	seen := map[string]bool{}
	for _, p := range o.Peers {
		require(validName(p.Name), "peer name %q: 1 to 64 letters, digits, dots, dashes and underscores", p.Name)
		require(!seen[p.Name], "peer %q is listed twice", p.Name)
		seen[p.Name] = true
	}
	require(o.Listener != nil, "no listener")
	if o.Listener != nil {
		require(len(o.Secret) > 0 || o.Insecure || loopback(o.Listener.Addr()),
			"the Raft listener %s is open to other hosts without a secret; set one, or insecure = true", o.Listener.Addr())
	}
	require(o.LeaderLeaseTimeout <= o.HeartbeatTimeout, "lease timeout %v is longer than heartbeat timeout %v", o.LeaderLeaseTimeout, o.HeartbeatTimeout)
	require(o.ElectionTimeout >= o.HeartbeatTimeout, "election timeout %v is shorter than heartbeat timeout %v", o.ElectionTimeout, o.HeartbeatTimeout)
	require(o.EntriesInFlight > 0 && o.EntriesInFlight <= maxAppendEntries, "%d entries in flight: 1 to %d", o.EntriesInFlight, maxAppendEntries)
	require(o.EntryBytesMax > 0 && o.EntryBytesMax <= wire.AppendBytesMax, "entries of %d bytes: 1 to %d", o.EntryBytesMax, wire.AppendBytesMax)
	return errors.Join(errs...)
}

const nameBytesMax = 127

// validName keeps names usable as file names and within a server id (name@instance).
func validName(s string) bool {
	if s == "" || len(s) > 64 {
		return false
	}
	for _, c := range []byte(s) {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == '.':
		default:
			return false
		}
	}
	return s[0] != '.'
}

func loopback(a net.Addr) bool {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// unspecified reports whether a listens on every interface, which tells nobody where to dial.
func unspecified(a string) bool {
	host, _, err := net.SplitHostPort(a)
	if err != nil {
		return true
	}
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
