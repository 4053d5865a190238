// Package replica is a member's view of its Raft group: who the leader is, whether this member may act as leader, and
// how far the followers are.
//
// It only observes. Elections and replication are in package raftlog, and package broker sets the role when leadership
// changes.
//
// [Roles] holds the current [Role] and signals changes (role.go). [Member] combines the role with the state of the Raft
// node, such as the leader lease (member.go). [Monitor] caches the replicas' progress for the request path, and
// [BrokerID] maps members to RocketMQ's broker ids (replicas.go).
//
// Being elected is not enough to act as leader. A member may propose only after it has applied its LeaderStart entry
// ([Member.IsLeader]), and may tell a client that something does not exist only with a valid lease ([Member.HasLease]).
//
// All methods may be called from any goroutine. A result is a snapshot and may be out of date by the time it is used.
//
// # Tests
//
// Besides its own tests, see broker/handover_test.go and broker/three_test.go.
package replica
