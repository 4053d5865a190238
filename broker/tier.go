package broker

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/archive"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
)

// TierStatus is a member's view of the second tier. Only the leader knows why uploads or deletions fail.
type TierStatus struct {
	// State is one of:
	//
	//	off             there is no tier
	//	starting        the tier is configured, but not every member has reached the bucket yet, or runs a release that supports it
	//	on              all is well
	//	failing         a request to the store has failed, or objects are missing
	//	read_only       the broker group was restored read-only, or runs on an old copy of its disks
	//	fenced          another copy of the broker group owns the archive, and this one refuses sends
	//	misplaced       the archive is not in this member's bucket and prefix
	//	not_configured  the broker group has an archive, but this member's configuration has no tier
	State     string
	Archive   string // the directory of the broker group's objects, below the prefix
	Owner     uint32 // rises with each restore, recovery or take-over
	Intervals int    // that have live messages
	Bytes     int64  // the size of their objects

	Lag      time.Duration // the age of the oldest snapshot point that is not archived; 0 if there is none
	LagBytes int64         // the size of the log after the end of the archive
	Problem  string        // the last error; "" once the failed step has succeeded
	Failing  time.Duration // for how long that step has failed

	Oldest       time.Time // store time of the oldest archived message, which may have expired; zero if there is none
	Damaged      int       // damaged or missing objects that this leader has met, up to 100. Skip removes one, and so does Verify if it is intact again
	FirstDamaged string    // the name of one of them
}

// TierCheck says what [TierAdmin.Verify] checks.
type TierCheck struct {
	Quick bool `json:"quick,omitempty"` // only look for missing objects, and download nothing
	// Since and Until, unless zero, select the intervals with messages that were stored between them.
	Since  time.Time `json:"since,omitzero"`
	Until  time.Time `json:"until,omitzero"`
	Cursor string    `json:"cursor,omitempty"` // the cursor of the previous step's report
}

// TierReport is the result of one step of [TierAdmin.Verify].
type TierReport struct {
	Intervals      int               `json:"intervals"`
	Messages       int64             `json:"messages"`            // in the intervals that were read
	Bytes          int64             `json:"bytes"`               // the size of the objects that were checked
	RemainingBytes int64             `json:"remaining_bytes"`     // for further steps
	Reached        time.Time         `json:"reached,omitzero"`    // store time of the newest message that was checked
	Damaged        map[string]string `json:"damaged"`             // what is wrong, by the name of the object
	Cursor         string            `json:"cursor,omitempty"`    // for the next step; "" after the last
	Repairing      int               `json:"repairing,omitempty"` // how many of Damaged the leader uploads again from its log
}

// TierLoss says which messages consumers pass over once an object is skipped.
type TierLoss struct {
	Cause string `json:"cause"` // what is wrong with the object
	// From and To are the first and the last store time of the object's interval.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// WholeInterval means that the object is an index. All messages of the interval are lost then, and nothing says how
	// many they are.
	WholeInterval bool `json:"whole_interval"`
	// Messages and Ranges include what other damaged or skipped objects of the same interval and retention had.
	Messages int64           `json:"messages"`
	Ranges   []TierLostRange `json:"ranges"` // the first 1000
	InLog    bool            `json:"in_log"` // the members' disks still have the interval, until local retention removes it
}

// TierLostRange is the messages of a queue from offset First to offset Last, inclusive.
type TierLostRange struct {
	Topic string `json:"topic"`
	Queue int32  `json:"queue"`
	First int64  `json:"first"`
	Last  int64  `json:"last"`
}

// ErrTierRefused is wrapped by the errors of [TierAdmin] for a request that does not fit the archive, such as skipping
// an intact object. Nothing has changed.
var ErrTierRefused = archive.ErrRefused

// TierAdmin operates the second tier. Its methods wait for the object store. All but BytesByTopic and CheckSuccessor
// return raftlog.ErrNotLeader on a follower.
type TierAdmin struct {
	archiver *archive.Archiver
	member   *member
}

// NewTierAdmin returns nil until the member has recovered.
func NewTierAdmin(b *Broker) *TierAdmin {
	if m := b.member.Load(); m != nil {
		return &TierAdmin{m.archiver, m}
	}
	return nil
}

// Verify checks the next intervals of the archive, oldest first, for about 2 s but at least one. Repeat it with the
// report's Cursor, also on a later leader, until that is empty. The steps cover what was archived at the first one. A
// member runs one step at a time. Damage is in the report, and is not an error.
func (t *TierAdmin) Verify(ctx context.Context, c TierCheck) (TierReport, error) {
	report, err := t.archiver.Verify(ctx, archive.Check(c))
	return TierReport(report), err
}

// BytesByTopic returns the uncompressed size of each topic's archived messages, including expired ones that share
// objects with live ones. The map is nil if there is no archive. A member reads each index once, and for about 2 s in
// each call: repeat the call until complete is true.
func (t *TierAdmin) BytesByTopic(ctx context.Context) (bytes map[string]int64, complete bool, err error) {
	return t.archiver.BytesByTopic(ctx)
}

// Loss returns what Skip would give up, and refuses what Skip would refuse. It changes nothing.
func (t *TierAdmin) Loss(ctx context.Context, object string) (TierLoss, error) {
	l, err := t.archiver.Loss(ctx, object)
	loss := TierLoss{
		Cause:         l.Cause,
		From:          l.From,
		To:            l.To,
		WholeInterval: l.WholeInterval,
		Messages:      l.Messages,
		Ranges:        []TierLostRange{},
		InLog:         l.InLog,
	}
	for _, r := range l.Ranges {
		loss.Ranges = append(loss.Ranges, TierLostRange(r))
	}
	return loss, err
}

// Skip gives up the messages in a damaged or missing object, so that consumers pass over them. For an index, those are
// all messages of its interval. An intact object is refused.
func (t *TierAdmin) Skip(ctx context.Context, object string) error {
	return t.archiver.Skip(ctx, object)
}

// TakeOver makes a fenced or read-only broker group the owner of its archive, and fences the present owner.
func (t *TierAdmin) TakeOver(ctx context.Context) error { return t.archiver.TakeOver(ctx) }

// Discard gives up the named archive, and with it all messages that are not in the log. It works without the store, and
// deletes no object. If all members are still configured with a tier, a new archive begins once they reach it.
func (t *TierAdmin) Discard(ctx context.Context, archive string) error {
	return t.archiver.Discard(ctx, archive)
}

// TierHandover is the field "by" of an EventTransferred by a leader that could not use the object store.
const TierHandover = "the object store check"

// CheckSuccessor returns an error if this member can use the object store and the member on a node cannot. That member
// would only hand the leadership back.
func (t *TierAdmin) CheckSuccessor(ctx context.Context, node string) error {
	return t.archiver.CheckSuccessor(ctx, node)
}

// LastFileBackup returns the time of a broker group's newest backup other than a continuous one, or the zero time.
func LastFileBackup(s *state.State) time.Time { return events.LastFileBackup(s) }

func newArchiver(m *member) *archive.Archiver {
	o := &m.options.Tier
	return archive.New(archive.Deps{
		Store:        o.Store,
		Interval:     o.Interval,
		UploadRate:   o.UploadRate,
		DeleteDelay:  o.DeleteDelay,
		Node:         m.node,
		State:        m.State,
		Settings:     m.settings,
		LeaderTerm:   m.self.LeaderTerm,
		Now:          m.wallClock.Now,
		GroupTime:    m.groupClock.Now,
		DiskFree:     m.diskFree,
		Backup:       m.backup,
		Logger:       m.logger,
		ClusterID:    m.catalog.ClusterID,
		CatalogGroup: m.options.Catalog.Group,
		Started:      m.started,
	})
}

func (m *member) objectDamaged(e *tier.DamagedError) {
	m.events.RecordObjectDamage(e.Object, e.Err)
	m.archiver.NoteDamage(e.Object)
}

func tierMetrics(s archive.Status) stats.Tier {
	return stats.Tier{
		InUse:      s.State != archive.StateOff,
		HasProblem: s.Problem != "",
		Lag:        s.Lag,
		LagBytes:   s.LagBytes,
		Bytes:      s.Bytes,
		State:      s.State,
		Damaged:    s.Damaged,
		Intervals:  s.Intervals,
	}
}

// LossReport counts the unread, pending and consumed messages that a change would destroy.
type LossReport = loss.Report

// DiscardLoss says what Discard would give up. It does not need the store.
func (a *TierAdmin) DiscardLoss(ctx context.Context) (LossReport, error) {
	m := a.member
	if !m.self.HasLease() {
		return LossReport{}, raftlog.ErrNotLeader
	}
	report, err := m.backlog.Check(ctx, m.State.NonBlocking(), loss.Query{Scope: loss.Archive})
	return report.Truncated(), err
}
