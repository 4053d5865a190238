// Package founding finds the cluster of a node, and decides whether the node may bootstrap a broker group (design D47).
//
// # What it is not
//
// Package raftlog bootstraps a broker group once it is permitted. Package agent follows the layout that was found.
//
// # Flow
//
//	node.go    the node's identity, and its start
//	duplicate.go finds out whether another process runs under the node's name
//	survey.go  asks the other nodes and the NameServers what they know
//	permit.go  decides from the answers whether a broker group may be bootstrapped, and with which lineage
//	verdict.go is the decision table that permit.go applies
//	first_start.go lets an operator lift bootstrap = false for a new cluster
//	standby.go makes empty members wait if the bucket has a backup
//	promote.go restores that backup on the running node
//	fenced.go  finds the broker groups that another copy has replaced, and sets their data aside
//	sources.go says what a restore from the bucket consists of, and where it goes
//	awaited.go names the broker groups that the NameServers must expect
//	invite.go  tells a node that has moved where its cluster still is
//	users.go   gets the users for an admin port whose own members do not know them
//
// # Invariants
//
//  1. A broker group is bootstrapped only after a survey that began when all its members were known to be empty.
//  2. A layout comes only from a node that has proved the Raft secret. A NameServer can delay a bootstrap, and pass on
//     addresses that were signed with that secret, but nothing else.
//  3. A node's cluster id changes only when the data of its members has another one, as after a restore.
//  4. A promotion replaces only an unused directory, of a broker group of which a recent survey has found no data.
//  5. A promotion deletes no data. It sets aside only histories that have lost their archive, and does without a node
//     only if that cannot have any other.
//  6. A node invites only an address that its own cluster file gives to a node which no longer answers.
//
// # Concurrency
//
// All methods of Node may be called from any goroutine. Concurrent callers share one survey.
package founding
