// Package quota limits the messages and bytes per second that users, topics and consumer groups send and consume on one
// member.
//
// # What it is not
//
// It does not change quotas: package auth serves their administration, and broker/state replicates them as texts of the
// access table. It does not know which requests count, either. Packages produce, pull and pop ask the [Limiter], and
// rpc.Payer asks [Storage].
//
// # Flow
//
// [Limiter.Reload] turns the replicated texts (records.go) into one meter for each subject and direction (limiter.go).
// A meter has a token bucket for messages and one for bytes (bucket.go). A bucket holds one second of its rate and may
// go into debt: a request passes when the debt of earlier requests is paid, and is then charged in full. So a message
// of any size makes progress. golang.org/x/time/rate refuses a request that is larger than the bucket, and cannot
// charge afterwards.
//
// The cost of a send is known when it arrives. It is charged at once, which reserves its place, and waits until the
// earlier debt is paid (sends.go). The cost of a pull or pop is known only after the read. It waits for its turn in the
// queue of each meter that is in debt, reads no more than its [Grant], and settles it afterwards (reads.go). counts.go
// counts both for the metrics.
//
// Every other proposal that a client causes is charged to the copy, lock or state meter of its user (storage.go).
// It is made at once or refused, so no request overtakes another. What waits for the earlier debt is the response.
//
// # Invariants
//
//  1. The sends that a meter admits within T seconds cost at most T+1 seconds of its rate, plus one send. A refused
//     send costs nothing.
//  2. No send overtakes a waiting send of the same client connection and queue. A waiting send is stored in the term in
//     which it arrived, or refused. The exception is a one-way send, which a refusal would lose: it is passed to the
//     next leader, where later sends may have overtaken it.
//  3. A send waits at most [SendWaitMax], and waiting sends take at most half of a connection's in-flight limits, so
//     they never stop its reader.
//  4. A request waits only for its own meters, and for invariant 2.
//  5. While there is no quota and no send waits, [Limiter.Active] is false, and callers need nothing else.
//  6. Within T seconds, a copy, lock or state meter admits at most its capacity, T+[SendWaitMax] of its rate and one
//     proposal, apart from its credit and unavoidable proposals. A refusal costs nothing, so every debt ends.
//
// # Concurrency
//
// All methods are safe for concurrent use, and only Run blocks. Limiter.mu is a leaf lock: it is not held while a
// request is served or answered. Each queue of waiting requests has one goroutine while it is not empty, and
// [Limiter.Run] waits for them.
//
// # Tests
//
// Besides its own tests, see broker/quota*_test.go and proxy/quota_test.go.
package quota
