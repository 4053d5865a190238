// Package broker is one member of a broker group as clients see it: it serves RocketMQ's requests on the client port,
// waits for what the replicated state machine makes of them, and registers the member at the NameServers.
//
// # What it is not
//
// It stores nothing. Messages, topics, groups, offsets and delay cursors live in broker/state, which applies what raftlog
// replicates; bytes on disk are raftlog/commitlog's and consumequeue's. It does not know frames (remoting) or the layout of a
// message (remoting/message). It has no request handlers either: they are in the packages of broker/internal, which ARCHITECTURE.md lists.
//
// # Flow
//
// [New] validates the options. [Broker.Run] opens the client port, recovers the log and the state, creates the internal packages and wires them together
// (member.go), and then lets the dispatcher serve requests with the handlers of all features (features.go).
//
// Leader tasks run from the leader's LeaderStart entry until it loses leadership (leader.go). Before a planned stop a member retires (retire.go): it hands
// leadership over and serves the clients that still have its address.
//
// [Inspector] answers the console's questions from what the member has applied (inspect.go).
//
// # Invariants
//
// They hold for the packages in broker/internal too, which cite them by number.
//
//  1. A success is answered only after the entry that carries the change was applied on this member, or by the leader that said so.
//  2. A request is proposed again, or handed to another leader, only if the attempt before certainly had no effect, or if it is repeatable. A one-way send goes
//     to the next leader too, with an id that makes it idempotent.
//  3. A forwarded request that wants an answer is never forwarded again.
//  4. A member that does not lead, or whose leader lease (replica.Member.HasLease) is not valid, never answers that an offset is illegal or unknown.
//     A leader calls one illegal only after its followers have confirmed it.
//  5. Every request that wants a reply gets exactly one, also at shutdown, when a snapshot is installed and when leadership moves.
//  6. A request whose code has no class is refused.
//  7. Store timestamps of what a leader proposes never decrease, and start at or above those of the leaders before it.
//  8. A send is always stored, unless it is idempotent and an equal message was stored within its de-duplication window.
//
// # Concurrency
//
// A handler runs on the reader goroutine of a connection and must not block, so no goroutine waits per request: a later reply comes from a completion of
// raftlog, from a long poll, from the gate or from a forwarding stream. Every background loop is started by Run, ends with its context and is waited for.
// What handlers share is immutable or has its own mutex; docs/internals/locking.md lists those that may be held together or over a proposal. Whatever runs for a request
// on another goroutine defers the request's Recover, so that a panic ends that request only.
package broker
