// Package litesub is the replicated table of lite subscriptions: which client of a consumer group receives which lite
// topics.
//
// # What it is not
//
// It knows no messages, offsets or leases, which are in package light, and no time: the leader decides when a silent
// client's subscriptions end (broker/internal/lite). Package state locks the table and stores its records
// (broker/state/lite.go).
//
// # Flow
//
// The leader compares a client's request with the table ([Table.Plan]), and proposes a [Change] only if it differs.
// Every member applies the change ([Table.Apply]). A client's subscriptions are one record (codec.go).
//
// # Invariants
//
//  1. For each client a lite topic is subscribed, evicted or neither. An evicted one is subscribed again only by a
//     change that takes it over.
//  2. An exclusive change that subscribes a client to a lite topic leaves that lite topic with no other subscriber.
//  3. A change takes effect as a whole or not at all. Limits refuse only a change that increases what they count.
//
// # Concurrency
//
// A Table is not safe for concurrent use. Queries do not change it.
package litesub
