// Package catalogserver serves the cluster catalog on the leader of the broker group that holds it, and has the client
// with which other leaders reach it.
//
// # What it is not
//
// It stores records and hands them out. Package catalog gives them their effect in a broker group, and decides which
// admin request changes which record.
//
// # Flow
//
//	protocol.go    the kinds of records, the request and the response
//	client.go      finds the catalog's leader, and keeps connections to its Raft port
//	conn.go        the encoding and the timeouts of a connection
//	server.go      answers requests: reads, and the long poll
//	write.go       turns a change or a new broker group into records, and proposes them
//	placement.go   does the same for the placement of a topic and the retirement of a broker group
//	operation.go   the records of the resizes and retirements that the leader carries out
//	stream.go      the connections over which it reaches the other leaders for that
//	static_topic.go  checks the mappings of a static topic across its broker groups
//	first_use.go   places a topic that a message has created, and decides the selector of a topic
//	filters.go     the filters that each broker group has in force
//	admit.go       checks who asks, and takes in an offered copy
//	copy.go        reads such a copy
//	history.go     says what a copy and the catalog have in common
//	stamp.go       dates changes and deletions
//	merge.go       finds the changes that only the copy has
//	resume.go      collects copies, and makes a catalog from the newest
//
// # Invariants
//
//  1. Changes are planned and proposed one at a time, each on the version of the catalog that it was planned on.
//  2. A fetch is answered after a quorum has confirmed the leader, so it includes every change that was acknowledged
//     before it.
//  3. A catalog is served only in the lineage in which it began, and only to a broker group whose copy is an earlier
//     state of it. Any other copy is merged and replaced first.
//  4. A broker group of another cluster, or one that conflicts with the catalog, gets in only with a permit. A lineage
//     that was replaced does not get in.
//
// # Concurrency
//
// All methods may be called from any goroutine. Each connection has a goroutine and carries one request at a time.
//
// # Tests
//
// Besides its own tests, see test/catalog.
package catalogserver
