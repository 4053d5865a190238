// Package subscription is the replicated record of what a consumer group reads from a topic: model, filters, starting
// point and last use.
//
// # What it is not
//
// It holds no consumer offsets (package state does) and knows no connections. Package offsets writes the records, and
// package backlog interprets them for all readers. Subscriptions to lite topics are in package litesub.
//
// # Flow
//
//	record.go  the record, and how a leader's note or a moved offset changes it
//	wire.go    the encoding of records, which notes share
//
// # Invariants
//
//  1. Only changes are noted. An active subscription is in use now, so heartbeats need not renew it.
//  2. A record has at most FiltersMax current filters, and as many former ones. Unknown stands for those that do not
//     fit.
//
// # Concurrency
//
// A stored record is immutable. Methods that change one return a copy.
package subscription
