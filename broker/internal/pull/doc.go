// Package pull serves PULL_MESSAGE and LITE_PULL_MESSAGE, including their long polls, on the leader and on followers.
//
// It does not store consumer offsets (broker/internal/offsets), track subscriptions (broker/internal/clients) or serve
// pops (broker/internal/pop).
//
// # Flow
//
// A pull (handle_pull.go) is validated and given its filter (check_pull.go). If the consumer group's offset was reset,
// the client is sent to the new offset (reset.go). Otherwise messages are read (read_pull.go) into a pooled buffer
// (buffer_pool.go). A pull at the end of its queue is parked in [LongPolls] (hold.go) until the queue grows, its
// suspend time ends ([rpc.PollEnd]) or leadership changes. Until then it is checked again only after an event that may
// concern it: a change of permissions, an offset reset, or the deletion of its topic.
//
// A pull that is over quota waits in package quota (quota.go). One that needs
// archived messages waits for the object store on a goroutine of its own (archive.go). light.go has what differs for a
// light queue. The long polls of a lite pull consumer are shortened while it has more queues than threads (turns.go).
//
// # Invariants
//
//  1. A follower never responds that an offset, topic, consumer group or subscription is invalid, because it may be
//     behind. It forwards the pull or redirects the client to the leader. See invariant 4 of package broker.
//  2. The leader responds that an offset is beyond the end of a queue only after its followers have confirmed its
//     leadership.
//  3. A pull is authorized again after its messages have been read.
//  4. A failure of the object store never moves the offset of a pull past a message that it wants.
//  5. A pull passes a message that only other instances of its consumer group want after that has been counted in the
//     replicated state (skips.go). Instances are known by their heartbeats, or by their pulls (assigners.go).
//
// # Concurrency
//
// A pull of recent messages is served on the reader goroutine of its connection; one that may wait for the disk goes to
// the workers. A parked pull belongs to one shard of LongPolls, whose goroutine responds to it, except that the first
// shard to notice a deadline responds for all. A shard's mutex is not held while messages are read.
//
// # Tests
//
// Besides its own tests, see broker/single_test.go, broker/hold*_test.go, broker/pull_filter_test.go,
// broker/lite_pull_test.go and broker/cold_test.go.
package pull
