// Package events records the replicated event and audit log of a broker group: elections, starts and stops, disk
// trouble, membership changes and the changes that administrators make.
//
// # What it is not
//
// It does not store events (broker/state does), and it is not the process log. Recording is best effort: events that
// are not yet replicated are lost in a crash, and no request waits for its event.
//
// # Flow
//
// [Recorder.Record] (recorder.go) queues an event of one of the kinds in kinds.go. audit.go derives events from
// administrative requests, and settings.go from changes of settings. [Recorder.Run] proposes the queue on the leader. A
// follower forwards it to the leader's handler (handle_events.go), which also records elections. At a planned stop,
// events that are still queued are saved for the next start (spool.go). For display, [History] (history.go) combines
// related events of different members.
//
// # Invariants
//
//  1. Every event has a unique id, so it is stored once even if it is proposed repeatedly.
//  2. The queue and the field values are bounded. A full queue drops its oldest events.
//  3. The audit log takes only listed fields from a request, so it holds no secrets.
//
// # Concurrency
//
// Any goroutine may record events. Recorder.mu guards the queue and is never held during I/O or a proposal. Only the
// goroutine of Run replicates the queue.
//
// # Tests
//
// Besides its own tests, see broker/events*_test.go.
package events
