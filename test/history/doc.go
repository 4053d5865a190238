// Package history records what clients do to a broker group and see of it, and judges that by rules that hold whatever
// went wrong meanwhile.
//
// # What it is not
//
// It runs nothing. Packages test/sim (virtual time) and test/cluster (real processes) have clusters, clients and
// faults, and find by themselves what only a running member tells: K13 to K16. They hand it to Fail.
//
// # Flow
//
//	history.go        clients record each call when it begins and when it ends; at the end the harness adds what each member holds
//	body.go           what messages say, so that a reader can prove that one is whole
//	check.go          the table of all checkers; check_*.go: what they look for
//	calm.go           when a request may fail
//	saved.go          a history as lines of JSON, and back
//
// # Saved histories
//
// Each line of history.jsonl is an object with one key:
//
//	setting                      conditions of the whole run
//	send, read                   a message (Value) with its Queue and Offset; a read from a Node or by a consumer Group
//	ask                          an offset commit or query, or a failed large pull (Kind)
//	subscription, holding, list  a subscription's start; a period of holding a lock; a consumer list
//	content                      a member's final copy of a queue
//	fault, trouble               a fault; a period in which requests may fail
//	event, problem               a line of faults.txt; a finding that cannot be recomputed, such as a corrupt file
//
// Further keys mark pop leases, the start of each leader's term, restores and their consumers; saved.go defines them
// all. Begin and End are sequence numbers that show which calls overlap; BeginAt and EndAt are nanoseconds since the
// start. Outcome is "ok", "fail" (no effect) or "unknown".
//
// # Invariants
//
//  1. A call whose effect is not certain is Unknown. Fail is only what certainly had no effect.
//  2. Checkers are functions of the History alone: what one needs to know is saved with it. So a later one can judge an
//     old history.
//  3. A checker that lacks what it is about finds nothing. Whoever runs histories has floors for what they did.
//
// # Concurrency
//
// Any goroutine may record. Check, Save and the exported fields are for the time when nobody records any more.
package history
