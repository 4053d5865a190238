// Command floorbroker is one of three nodes of a broker that does only what a durable send requires: it acknowledges a message when two nodes have fsynced
// its body. Its speed shows what the machine, the client and package remoting allow. It is no strict bound: a server could overlap more of
// the work. scripts/speed.sh runs it.
//
//	floorbroker -node 0 -groups 1 -port 25000 -dir DIRECTORY
//
// # What it is not
//
// It has no Raft, message header, checksum, queue, index or follower alias, and nothing can be read from it. Each log is a small file that was written before,
// and is overwritten in a circle. Any error ends the process.
//
// # Flow
//
// Node g%3 leads broker group g, whose clients connect to PORT+g and also get their routes there (main.go). A leader sends the bodies that have arrived to both
// followers, and then writes and fsyncs them (leader.go). Node n accepts leaders at PORT+groups+n, and stores whatever their streams have delivered (log.go).
package main
