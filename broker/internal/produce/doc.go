// Package produce serves the requests with which clients store messages: sends, send-backs for redelivery, and the
// replies of request-reply messaging.
//
// It validates and de-duplicates. Package ingest encodes and proposes the messages, package state assigns their
// offsets, and packages schedule and txn release those that are not visible at once. Followers forward all of these
// requests to the leader.
//
// # Flow
//
// A send starts in handle_send.go. prepare_send.go validates it, creates a missing topic, picks the queue and fills a
// draft. instructions.go refuses properties that ask for an unsupported feature, and properties.go adds the broker's
// own. An idempotent send is then looked up (dedup.go) and compared with the stored candidate (dedup_compare.go).
// Unless it is a duplicate or over quota (quota.go), it is proposed, and a sendCompletion answers it when the entry is
// applied. A send that cancels a scheduled message stores nothing (cancel.go). light.go admits a message to its light
// queues and its lite topic.
//
// handle_sendback.go stores a consumed message again, for the consumer group's retry topic or in its dead-letter topic.
// handle_reply.go pushes a reply to the requester that reply_address.go selects, and then stores it.
//
// # Invariants
//
//  1. A send succeeds only after its entry, or that of the message which it duplicates, was applied (invariant 1 of
//     package broker).
//  2. A send that is not idempotent is never dropped as a duplicate. An idempotent one is dropped only after an equal
//     stored message was read.
//  3. At most one attempt of an idempotent send is in flight at a time.
//  4. A property on which RocketMQ acts is honoured or refused, never ignored, except on a copy of a stored message.
//  5. Whether a send is such a copy is decided once, by the permissions of its user (intent.go).
//
// # Concurrency
//
// Sends and replies are served on the reader goroutine of their connection and must not block. Whatever reads the log
// runs on a worker: send-backs, cancellations and the comparison with a candidate. Completions run on a goroutine of
// the raftlog.Node. Drafts and completions are pooled, and each belongs to one send at a time. The only mutex is
// proposedSends.mu. It is held over a lookup in the state machine, never over a proposal.
//
// # Tests
//
// Besides its own tests, see broker/sends*_test.go, broker/single_test.go, broker/dedup_test.go, broker/batch*_test.go,
// broker/reply_test.go and broker/refused_sends_test.go.
package produce
