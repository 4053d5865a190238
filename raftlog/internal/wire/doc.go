// Package wire is all that two members of a group say to each other.
//
// # What it is not
//
// It decides nothing for the group: who leads, who is a member and what an entry means is raft's and the member's to
// know. It knows no files.
//
// # Flow
//
// A Network (network.go) has the connections of one member, one for each peer and purpose (link.go). A connection
// begins with a handshake (handshake.go): both sides prove the secret and say which group, member and process they are.
// What a process says of itself is held against what its instance had promised (standing.go). That finds out an old
// copy of a member, and a second process of one. After that come frames (frames.go).
//
// A Transport (transport.go, pipeline.go, rest.go) is how raft calls the peers. window.go sizes the requests to one
// that is behind. accept.go, serve.go, submit.go and vote.go bring their requests to raft. image.go moves images,
// record.go copies of records, probe.go founds groups, process.go finds out whether a process has died. A Peer
// (peer.go) is what is known of another member.
//
// The member answers through Member, a raft instance through Raft.
//
// # Invariants
//
//  1. No byte reaches raft from a peer that has not proved that it knows the group's secret and lineage, and that it
//     means this very instance.
//  2. A leader's request to a peer that cannot be reached waits for the peer and not for raft's back-off.
//  3. Raft hears of no follower's acknowledgement of an entry before this member has the entry durably.
//  4. Heartbeats wait for no disk.
//
// # Concurrency
//
// Every exported method may be called from any goroutine. Locks are leaves: none is held over I/O, a channel send or a
// callback. The one-slot channel Transport.voting is held until raft answers or its instance ends. Close waits for
// every goroutine of a connection.
package wire
