// Package nodes keeps the cluster's layout in the catalog. It runs on the leader of the catalog group.
//
// # What it is not
//
// Package internal/nodes/layout decides what a command or a report changes, and package cmd/internal/node/agent moves
// the members.
//
// # Flow
//
//	coordinator.go  one leader term: collects the nodes' reports, reconciles, and answers with the layout
//	admission.go    refuses a node of another cluster, and a second node of one name
//	handler.go      the requests of raftmq node add, node remove, cluster balance and the like
//
// # Invariants
//
//  1. The layout is one catalog record, so each change is atomic. No broker group copies it, and a new catalog gets it
//     from the nodes.
//  2. A layout is handed out, and a step answered, only after a quorum has confirmed the leader.
//  3. Reports are kept in memory only. The nodes repeat them to the next leader.
//  4. A node's name passes to another directory or address only while its holder does not report. A process at another
//     address that has met the holder is refused until it is restarted.
//
// # Concurrency
//
// Each request has a goroutine. Changes of the layout take turns through coordinator.writing.
//
// # Tests
//
// Its tests are in cmd/internal/node/agent/*_test.go and cmd/internal/nodes/*_test.go.
package nodes
