package events

import (
	"maps"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/raftlog"
)

// Kinds of events. Package broker exports them and documents their fields.
const (
	Election        = "election"
	Started         = "started"
	Stopped         = "stopped"
	Drained         = "drained"
	Undrained       = "undrained"
	Transferred     = "transferred"
	Stalled         = "disk_stalled"
	DiskFull        = "disk_full"
	DiskFree        = "disk_free"
	Damaged         = "damaged"
	Repaired        = "repaired"
	Added           = "member_added"
	Promoted        = "member_promoted"
	Demoted         = "member_demoted"
	Removed         = "member_removed"
	Repairing       = "member_repair"
	Level           = "level"
	SettingsChanged = "settings"
	Unread          = "unread"
	UnreadDeleted   = "unread_deleted"
	QueuesKept      = "queues_kept"
	ConsumerStalled = "consumer_stalled"
	AdminChange     = "change"
	Backup          = "backup"
	ObjectDamaged   = "object_damaged"
	AddressTaken    = "address_taken"
	AddressReturned = "address_returned"

	// These kinds only complete other events; History omits them.
	kindFirstSend  = "served"        // fields term and last_send: the first send of a term was acknowledged
	kindStallEnded = "disk_answered" // field took_ms: a stalled storage call returned
)

const (
	// objectDamagePause is how long the same damaged object is not reported again. Clients retry their reads without end.
	objectDamagePause = time.Hour
	// objectsReportedMax bounds the objects that are reported in that time, so that the loss of a bucket does not push out
	// all other events.
	objectsReportedMax = 20
)

// RecordObjectDamage logs and records that a read has found an archived object damaged or missing. It does not block.
func (rec *Recorder) RecordObjectDamage(object string, why error) {
	rec.mu.Lock()
	maps.DeleteFunc(rec.damagedObjects, func(_ string, at time.Time) bool { return time.Since(at) >= objectDamagePause })
	_, reported := rec.damagedObjects[object]
	report := !reported && len(rec.damagedObjects) < objectsReportedMax
	if report {
		if rec.damagedObjects == nil {
			rec.damagedObjects = map[string]time.Time{}
		}
		rec.damagedObjects[object] = time.Now()
	}
	rec.mu.Unlock()
	if report {
		rec.logger.Error("archived object is damaged or missing, and reads that need it fail", "object", object, "error", why)
		rec.Record(ObjectDamaged, "object", object, "text", why.Error())
	}
}

// RecordRepair records and counts a repair of damaged data with a copy from another member, or with an empty from, out
// of this member's own log. It does not block.
func (rec *Recorder) RecordRepair(damage, from string) {
	rec.repairs.Add(1)
	rec.Record(Repaired, "text", damage, "from", from)
}

// Repairs returns how often RecordRepair was called.
func (rec *Recorder) Repairs() int64 { return rec.repairs.Load() }

// RecordNotice records a notice from this member's Raft log as an event. For damage it also calls Flush, and so may
// block briefly.
func (rec *Recorder) RecordNotice(n raftlog.Notice) {
	took := strconv.FormatInt(n.Took.Milliseconds(), 10)
	switch n.Kind {
	case raftlog.NoticeDiskStalls:
		rec.recordAt(rec.now().Add(-n.Took), Stalled, "led", rec.LeaderTerm())
	case raftlog.NoticeDiskAnswers:
		rec.Record(kindStallEnded, "took_ms", took)
	case raftlog.NoticeDiskFull:
		rec.Record(DiskFull, "text", n.Text)
	case raftlog.NoticeDiskFree:
		rec.Record(DiskFree)
	case raftlog.NoticeDamage:
		rec.Record(Damaged, "text", n.Text, "led", rec.LeaderTerm())
		rec.Flush() // the member is about to shut down
	case raftlog.NoticeRepaired:
		rec.RecordRepair(n.Text, n.Member.Name())
	case raftlog.NoticeAdded, raftlog.NoticePromoted, raftlog.NoticeDemoted, raftlog.NoticeRemoved:
		rec.Record("member_"+string(n.Kind), "member", n.Member.Name())
	}
}
