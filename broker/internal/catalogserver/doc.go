// Package catalogserver serves the cluster catalog on the leader of the broker group that holds it, and has the client with which other leaders reach it.
//
// # What it is not
//
// It stores records and hands them out. Package catalog gives them their effect in a broker group, and decides which admin request changes which record.
//
// # Flow
//
//	protocol.go    the kinds of records, the request and the response
//	client.go      finds the catalog's leader, and keeps connections to its Raft port
//	conn.go        the encoding and the timeouts of a connection
//	server.go      answers requests: reads, and the long poll
//	write.go       turns a change, a new broker group or an adoption into records, and proposes them
//	placement.go   does the same for the placement of a topic and the retirement of a broker group
//	static_topic.go  checks the mappings of a static topic across its broker groups
//	invalidate.go  notices that the catalog has lost changes
//
// # Invariants
//
//  1. Changes are planned and proposed one at a time, each on the version of the catalog that it was planned on.
//  2. A fetch is answered after a quorum has confirmed the leader, so it includes every change that was acknowledged before it.
//  3. A catalog is served only in the lineage in which it was founded, and a broker group only in the epoch that it has joined. So a revision never
//     names two different states, also after a restore or a recovery.
//  4. A broker group that has data of its own gets in only with a permit, which an administrator of the catalog group has given.
//
// # Concurrency
//
// All methods may be called from any goroutine. Each connection has a goroutine and carries one request at a time.
package catalogserver
