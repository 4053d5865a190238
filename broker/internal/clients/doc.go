// Package clients tracks the producers and consumers that are connected to any member of the broker group.
//
// Nothing here is replicated through Raft or stored on disk: a member that restarts learns it again from heartbeats and
// from its peers. The handlers for heartbeats and reports are in package rebalance.
//
// # Flow
//
// [Registry.Heartbeat] adds a local connection to its producer and consumer groups (clients.go). The connection leaves
// them when the client unregisters, disconnects or expires, or when its user loses permission (permissions.go).
// Consumers are notified when their group changes.
//
// [PeerSync] reports every changed connection to the other members (peer_sync.go), which apply the report to their own
// registries (remote.go). They reach such a remote client through a [Conn] that relays requests over the report stream
// (conn.go, transaction_check.go).
//
// [Consumers] and [Producers] answer queries (consumers.go, contradictions.go, list.go, requesters.go). [QueueOwners]
// infers from pulls which consumer reads which queue (queue_owners.go).
//
// Each connection keeps its own subscriptions and message model (instances.go).
//
// # Invariants
//
//  1. A member reports only its own connections. A report carries the whole current state of one, and a new stream
//     starts by reporting all.
//  2. The ids of local and remote connections never collide.
//  3. The consumer list of a group has each client id once, however many connections the client has.
//  4. The consumers of a lost member stay in their groups for [ReconnectGrace], so that a fail-over does not cause a
//     rebalance.
//
// # Concurrency
//
// Registry, Consumers and Producers share one mutex, table.mu, and return copies or immutable values. Notices and
// reports are sent after it is released. PeerSync runs one goroutine for each peer. It builds a report while it holds
// peerReporter.sendMu, so that lock comes before table.mu.
//
// # Tests
//
// Besides its own tests, see broker/clients_peers_test.go and broker/heartbeat_test.go.
package clients
