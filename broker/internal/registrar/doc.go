// Package registrar keeps a member registered at the NameServers.
//
// It is only the broker's side of registration. Package namesrv builds the routes, including the follower aliases.
//
// # Flow
//
// [Registrar.Run] registers at each NameServer, sends heartbeats in between, and unregisters at shutdown (register.go).
// The leader registers as broker id 0. It sends a raftmq NameServer only the topics that changed, and any other
// NameServer the whole table (register_send.go, register_table.go). [Client] adds the member's identity to each request
// and signs it (client.go, signer.go). A registration also tells a NameServer that has just started which broker groups
// to wait for, and how many it had before (group_counts.go).
//
// A name with several addresses stands for a NameServer at each of them (addresses.go).
//
// [Registrar.AfterRegistered] delays a response until the NameServers have a topic change, so that the client finds the
// new route (barrier.go).
//
// The leader of the catalog group also stores the NameServers' key-value configuration, and sends it to them (kv.go).
//
// With follower aliases, a tool that sends a request to every broker name in a route reaches the same leader several
// times. [FanOuts] recognizes those copies (fanout.go).
//
// # Invariants
//
//  1. A member registers only while it knows a leader, and as the leader only while its lease is valid.
//  2. Every registration carries the Raft term, so that a NameServer can reject a deposed leader.
//  3. After a failed request or a closed connection, the member registers again instead of sending a heartbeat.
//
// # Concurrency
//
// Each NameServer has its own goroutine, which owns its nameServer value, so one that hangs delays no other. The
// exported methods may be called from any goroutine. [Registrar.TopicsChanged] and [Registrar.TableReplaced] never
// block, so the Apply goroutine can call them.
//
// # Tests
//
// Besides its own tests, see broker/regist*_test.go and broker/advertise*_test.go.
package registrar
