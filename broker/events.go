package broker

import (
	"strconv"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
)

// Kinds of events in the event log of a broker group (state.Event.Kind). Each comment names the keys of
// state.Event.Fields. The field "led" is the term in which the member was the leader when the event happened, and is
// empty if it was not the leader.
const (
	// EventElection means that the member became the leader. "term" is its term, "former" and "former_term" identify the
	// previous leader if one is known, and "cause" says why the leader changed (see CauseStopped). History adds "by", who
	// requested a transfer; "last_send", when the last message of earlier terms was stored, in Unix milliseconds; and
	// "gap_ms", the time from then until the first acknowledged send of this term. That gap includes any time in which
	// producers were idle. "leaderless_ms" does not: it is the time from the last contact with the former leader until
	// this one was ready.
	EventElection = events.Election
	// EventStarted means that the member started. "build" and "commit" identify the program. History adds "after", which
	// is "stop" or "crash" depending on how the previous process ended.
	EventStarted = events.Started
	// EventStopped means that the member began a planned shutdown. Field: "led".
	EventStopped = events.Stopped
	// EventDrained means that the member was withdrawn from clients (Broker.Withdraw). Field: "led".
	EventDrained = events.Drained
	// EventUndrained means that the withdrawal ended.
	EventUndrained = events.Undrained
	// EventTransferred means that the member transferred leadership on request (Broker.HandOver). Fields: "led", and "by",
	// who requested the transfer.
	EventTransferred = events.Transferred
	// EventStalled means that a disk operation took so long that the member stopped taking part in Raft. Field: "led".
	// History adds "took_ms" once the disk has responded.
	EventStalled = events.Stalled
	// EventDiskFull means that the member refuses messages for lack of disk space. "text" has the details.
	EventDiskFull = events.DiskFull
	// EventDiskFree means that the member accepts messages again after EventDiskFull.
	EventDiskFree = events.DiskFree
	// EventDamaged means that the member found corruption in its files. Fields: "led", and "text" with the details.
	EventDamaged = events.Damaged
	// EventRepaired means that the member repaired corrupt data with a copy from the member named in "from", or from its
	// own log if that is empty. "text" has the details.
	EventRepaired = events.Repaired
	// EventAdded means that the member named in "member" joined the broker group as a non-voter.
	EventAdded = events.Added
	// EventPromoted means that the member named in "member" became a voter.
	EventPromoted = events.Promoted
	// EventDemoted means that the member named in "member" became a non-voter.
	EventDemoted = events.Demoted
	// EventRemoved means that the member named in "member" was removed from the broker group.
	EventRemoved = events.Removed
	// EventLevel means that the feature level of the broker group was raised to "level".
	EventLevel = events.Level
	// EventSettings means that settings were changed by a request or by Broker.Reload. "changed" lists name=value pairs,
	// "by" says who changed them, and "from" is the host that sent the request.
	EventSettings = events.SettingsChanged
	// EventUnread means that retention began to remove messages that consumer groups had not consumed. "groups" counts the
	// affected pairs of consumer group and topic, "messages" counts the messages, and "group" and "topic" name the pair
	// that lost the most.
	EventUnread = events.Unread
	// EventUnreadDeleted means that another tool than raftmq's has deleted "topic", or the consumer group "group", with
	// "messages" unread messages.
	EventUnreadDeleted = events.UnreadDeleted
	// EventQueuesKept means that "topic" keeps its "queues" read queues instead of the "requested" ones, because the
	// others have "messages" unread messages.
	EventQueuesKept = events.QueuesKept
	// EventChange means that an administrator changed something. The fields "request", "on", "with", "by" and "from" are
	// those of Change.
	EventChange = events.AdminChange
	// EventBackup means that the host in "to" received a complete backup of the member, up to the Raft index in "through".
	EventBackup = events.Backup
	// EventConsumerStalled means that the gRPC push consumer "client" of the consumer group "group" holds "messages"
	// messages, and has finished none for five minutes.
	EventConsumerStalled = events.ConsumerStalled
	// EventObjectDamaged means that a read found the archived object named in "object" damaged or missing. "text" has the
	// details.
	EventObjectDamaged = events.ObjectDamaged
	// EventRepairing means that the cluster has begun to replace the empty or missing "member" of the broker group named
	// in "group". The catalog group records it.
	EventRepairing = events.Repairing
	// EventAddressTaken means that the member's node took over the floating address in "address" from the node in "owner".
	EventAddressTaken = events.AddressTaken
	// EventAddressReturned means that the member's node got its own floating address back. Field: "address".
	EventAddressReturned = events.AddressReturned
)

// Values of the "cause" field of an EventElection. The new leader records a raftlog.Cause; History replaces it with one
// of these when an event of the previous leader explains the election.
const (
	CauseStopped     = events.CauseStopped     // the previous leader was shut down
	CauseDrained     = events.CauseDrained     // the previous leader was withdrawn from clients
	CauseTransferred = events.CauseTransferred // a leadership transfer was requested
	CauseDamaged     = events.CauseDamaged     // the previous leader found corruption in its files
	CauseStalled     = events.CauseStalled     // the previous leader's disk stopped responding
)

// FieldFor is the name of the request field (extFields) in which the console passes on the host of the person who made
// the request. The event log shows that host together with the one that sent the request.
const FieldFor = rpc.FieldFor

// History returns the events for display, each completed with information from related events. An election gets the
// reason why the previous leader left and the time for which no send was acknowledged; a start gets how the previous
// process ended; a disk stall gets its duration. Events that only serve to complete others are omitted.
//
// The input must be ordered by event number, and so is the result. The input is not modified.
func History(all []*state.Event) []state.Event { return events.History(all) }

// Change is an audit record of a change made by an administrator or an administrative tool.
type Change struct {
	Request string // name of the request, as in RocketMQ's RequestCode if it is listed there
	On      string // affected topics and consumer groups, written as resources of access rules and separated by spaces
	With    string // details as name=value pairs; must not contain secrets
	By      string // authenticated user; empty if there is none
	From    string // host of the client
	Action  string // id of the command or click, which may cause several changes; may be empty
}

// NoteChange records an EventChange for a change that did not arrive through the client port; those that do are
// recorded automatically. It does not wait for replication, and does nothing until the member has recovered. An
// immediate repetition of the same change is recorded once.
func (b *Broker) NoteChange(c Change) {
	if m := b.member.Load(); m != nil {
		m.events.RecordChange(events.Change(c))
	}
}

// NoteBackup records an EventBackup: the host named by to has received a complete backup of this member, up to the Raft
// index through. It waits at most half a second for the event to be replicated, and does nothing until the member has
// recovered.
func (b *Broker) NoteBackup(through uint64, to string) {
	if m := b.member.Load(); m != nil {
		m.events.Record(events.Backup, "through", strconv.FormatUint(through, 10), "to", to)
		m.events.Flush()
	}
}

// NoteAddress records that this member's node now holds the floating address of the node owner: an EventAddressTaken,
// or an EventAddressReturned for its own. It does not wait for replication, and does nothing until the member has
// recovered.
func (b *Broker) NoteAddress(address, owner string) {
	switch m := b.member.Load(); {
	case m == nil:
	case owner == b.options.Node:
		m.events.Record(events.AddressReturned, "address", address)
	default:
		m.events.Record(events.AddressTaken, "address", address, "owner", owner)
	}
}
