// Command floorbroker is one of three nodes of a broker that does only what a durable send requires: it acknowledges a
// message when two nodes have fsynced its body. Its speed shows what the machine, the client and package remoting
// allow. It is no strict bound: a server could overlap more of the work. scripts/speed.sh runs it.
//
//	floorbroker -node 0 -groups 1 -port 25000 -dir DIRECTORY [-aliases] [-delay DURATION] [-raft | -leader ADDRESS]
//
// # What it is not
//
// By default it has no Raft, message header, checksum, queue or index, and nothing can be read from it. Each log is a
// small file that was written before, and is overwritten in a circle. Any error ends the process.
//
// # Flow
//
// Node g%3 leads broker group g, and also answers requests for routes (cluster.go, handler.go). A leader sends the
// bodies that have arrived (queue.go) to both followers, and then writes and fsyncs them (leader.go). A follower stores
// whatever the leader's stream has delivered (log.go).
//
// With -aliases, routes list two follower aliases for each broker group, as raftmq's do by default. A follower copies
// the bytes of such a connection to the leader and back without decoding them, which is the least that forwarding can
// do (alias.go).
//
// With -delay, a leader holds sends back for a fixed time to make larger batches. raftmq uses no such timer (design
// D7).
//
// With -raft, the only broker group replicates through hashicorp/raft and that library's TCP transport, with the same
// small files and without a state machine (raft.go). It uses nothing of package raftlog, so it shows roughly what the
// library adds. It keeps entries in memory, so it is not meant for large messages.
//
// With -leader, the nodes store nothing. Routes name a real broker as the leader, and the aliases relay to it. That
// shows what the extra hop alone costs.
package main
