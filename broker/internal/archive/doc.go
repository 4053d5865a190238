// Package archive moves a broker group's log to the object store, and deletes objects whose messages have expired.
//
// # What it is not
//
// It does not know the formats of the objects (internal/tier), read messages for clients (broker/state), expire
// messages or remove old log (retention), or write backups.
//
// # Flow
//
//	archiver.go  the Archiver, its loops and its status
//	enable.go    each member proves that it reaches the bucket; the leader turns the tier on, or claims it after a restore or a recovery
//	heartbeat.go the leader writes the cluster manifest, and notices a restore or a copy of the disks
//	fence.go     a replaced broker group refuses sends; which new history may claim the archive
//	upload.go    the leader makes snapshot points, uploads the interval before each, and proposes its record
//	pace.go      how fast it uploads
//	classes.go   which topics share objects
//	cleanup.go   the leader drops classes whose messages have expired, deletes their objects after a delay, and forgets them
//	sweep.go     the leader compares a listing with the records: it deletes orphans and reports missing objects
//	admin.go     what an operator can change: skip, take over, discard
//	verify.go    checks the objects, in steps
//	damage.go    the damaged objects that the status shows
//	repair.go    the leader uploads an interval again that has lost an object and is still in the log
//	hold.go      retention asks before it removes the last local copy of an interval
//	loss.go      which messages a damaged object takes with it
//	access.go    whether this member can use the store, and its failed reads
//	peers.go     which other members can; package raftlog moves the leadership to one of them
//	retired.go   the catalog group deletes the archives of retired broker groups
//	sizes.go     the archived bytes of each topic
//
// # Invariants
//
//  1. A message within its retention is in the log, or in objects that a committed record names. A record is proposed
//     only after all its objects are stored, Apply removes no log beyond the archive's end, and a class is dropped only
//     when all its messages have expired.
//  2. The archive has no gaps: each interval begins where the one before ends, and has all unexpired messages of every
//     queue.
//  3. Nothing is deleted unless the object store has just confirmed that this history of the broker group owns the
//     archive. A read-only one writes nothing.
//  4. No name is written with two different contents, because a write that has failed may still take effect later. So
//     an upload never starts over within a term: it repeats the failed step. A repair takes a new name for each
//     attempt.
//  5. An interval that is known to have lost an object stays in the log until it is repaired, or the object is skipped.
//     Any other leaves the log only after a listing has shown its objects, or if the store is down and the disk short.
//  6. The leadership moves only to a member that has used the store after each of several failures of the leader.
//     So an outage of the whole store moves nothing.
//
// # Concurrency
//
// [Archiver.Run] has two goroutines on each member. [Archiver.Lead] has one for heartbeats, one for uploads, one for
// cleanup and repairs, one that replicates damage, one for retired broker groups, and one for each write in flight. All
// other methods may be called from any goroutine. The mutexes of the problems and of the damaged objects are leaf
// locks.
//
// # Tests
//
// Besides its own tests, see test/tier.
package archive
