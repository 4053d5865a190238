// Package rpc defines a request on its way through a member: its rule, its errors, and how it waits for a leader, a
// worker or a proposal.
//
// It does not read frames (package remoting), decide which member serves a request (package dispatch) or implement any
// request. The feature packages do that, with the types declared here.
//
// # Flow
//
// A feature package exports a [Feature], whose handlers list one [Rule] for each request code (feature.go). The rule
// says who may send the request (permissions.go), whether a follower serves or forwards it, and which function handles
// it.
//
// The handler gets a [Request] (request.go), on one of the [Workers] if it reads from disk (workers.go). It replies at
// once, returns an error (errors.go), or makes a proposal and replies from its completion (propose.go). A request that
// cannot be served yet, for example during an election, waits in the [Gate] until its deadline (gate.go). The time from
// its arrival to that deadline is called its wait budget.
//
// On the way out, errors become response codes (replies.go), some errors are delayed for clients that would misread
// them (workarounds.go, connection.go), and member addresses are rewritten for the client's network (hosts.go).
// forward_fields.go has the extFields that a member adds when it forwards a request.
//
// # Invariants
//
//  1. Errors become response codes only in [ReplyOf]. An unknown outcome is never reported as a success.
//  2. [Gate.RetryOrFail] retries a request only if the failed attempt certainly had no effect.
//  3. A closed Gate has failed every request that waited in it, and fails all later ones.
//  4. A client cannot pass the extFields that the leader trusts through a forwarding member.
//  5. A proposal that a client causes goes through a [Payer] (payer.go), unless a send has paid for it. Package
//     internal/lint lists the code that proposes without one.
//
// # Concurrency
//
// A Request has no lock. It belongs to one goroutine at a time, and is handed on by parking it, submitting it to a
// worker or proposing with a completion. Code that takes it over on another goroutine defers its Recover method. Gate
// and Workers are safe for concurrent use. A RuleTable must not change once it is in use.
//
// # Tests
//
// Besides its own tests, see broker/forward*_test.go and broker/panics_test.go.
package rpc
