// Package lite serves the consumers of lite topics: subscriptions, pops across many lite topics, acknowledgements, and
// the requests of admin tools. [protocol.PopLiteMessageHeader] describes the requests as a client sees them.
//
// # What it is not
//
// It stores nothing, and takes no sends. A lite topic is a light queue, whose offsets and leases are replicated in
// broker/state/light; subscriptions are in broker/state/litesub. Package lightqueue lists messages in lite topics and
// expires them.
//
// # Terms
//
// A lite topic is ready for a consumer group if it has an unacknowledged message and no running lease. An inbox lists
// lite topics that may be ready: there is one for each client, or one for a whole wildcard group. A session is what the
// leader remembers of a polling client. A lite topic is reserved while a poll or a background job works on it. A poll
// is a pop or a notification, parked or not.
//
// # Flow
//
// A subscription request is proposed only if it changes something (handle_subscribe.go); silent clients expire
// (expiry.go). Every change of a light queue makes the leader inspect that lite topic (index.go, group.go) and, if it
// is ready, hand it to a parked poll or list it in inboxes (offer.go). A pop (handle_pop.go) reserves lite topics from
// its inbox (poll.go), reads them, proposes their leases and responds (batch.go). Archived messages and dead letters
// are dealt with in the background (jobs.go). Package lease serves acknowledgements (handle_ack.go).
//
// A new leader builds the index when it is first needed: it inspects a client's lite topics at its first poll, and
// scans the parent's for a wildcard group. After that, the work for a message, an acknowledgement or a poll does not
// depend on the number of lite topics or clients.
//
// # Invariants
//
//  1. The index only says where to look. The state decides whether a lite topic is ready and who may receive it, and
//     Apply decides whether a lease is granted.
//  2. A ready lite topic is reserved, or is in the inbox of every subscriber that has a session, or has a timer that
//     offers it again. So no message is overlooked.
//  3. Messages are sent only after their leases are applied, and only to a client that is subscribed at that time.
//  4. A lite topic gives out nothing while a lease on it runs, except to the repetition of the pop that took it.
//  5. A client holds at most prefetchMax messages of a consumer group besides the first of each lite topic.
//     Suspended messages and expired leases do not count.
//  6. Inboxes are first in, first out, and a lite topic that has been served goes to the end.
//
// # Concurrency
//
// index.mu guards all groups, sessions, inboxes and the waiting of polls. The state is queried under it, but no message
// is read. A poll belongs to one goroutine at a time: the worker that received it, one of the index's servers, its
// timer, or the completion of its proposal. The Apply goroutine takes only changeList.mu. syncTimes.mu is a leaf too.
//
// # Tests
//
// Its tests are in test/light/lite_*_test.go and proxy/lite*_test.go.
package lite
