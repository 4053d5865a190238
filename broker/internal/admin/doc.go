// Package admin serves the administration and statistics requests of mqadmin, RocketMQ's dashboard and exporter, and
// other tools.
//
// # What it is not
//
// It keeps no durable state of its own: it reads broker/state, the client registry and the Raft status, and proposes
// changes. Users and ACL rules are administered in package auth, consumer offsets in package offsets, and traffic
// statistics are served by package stats.
//
// # Flow
//
// [Feature] lists the handlers. Each handle_*.go file serves one family of requests, and begins with their codes, their
// source in RocketMQ and the differences.
//
//   - Configuration: handle_admin.go (broker), handle_topic.go with validate.go and route_copy.go, and handle_group.go
//     with validate_group.go.
//   - Consumers: handle_consumerstats.go, handle_brokerstats.go and handle_subscription.go; handle_consumerstatus.go
//     and handle_relay.go call the clients.
//   - Stored data: handle_view.go (messages by key or id), handle_queue.go (ConsumeQueue units) and handle_tables.go
//     (offset tables).
//   - Members: handle_runtime.go, handle_replicas.go, handle_controller.go (leadership transfer) and handle_drain.go
//     (the quorum check before a stop).
//
// # Invariants
//
//  1. A change is answered only after it is applied (invariant 1 of package broker). The response to a change of topics
//     also waits for their registration at the NameServers.
//  2. A list of topics, consumer groups or settings is validated as a whole and proposed as one entry.
//  3. Only the leader answers that a message does not exist, since a follower may merely lag.
//
// # Concurrency
//
// Handlers are immutable after construction, except for routeCopies, which has its own mutex. They run on the reader
// goroutine of a connection and must not block, unless their rule has ReadsDisk or they submit the work to rpc.Workers
// themselves.
//
// # Tests
//
// Besides its own tests, see broker/admin_test.go, broker/inspect*_test.go, broker/delete_list_test.go and
// broker/rocketmq_test.go.
package admin
