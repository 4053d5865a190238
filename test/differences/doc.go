// Package differences tests the rule that raftmq accepts what RocketMQ accepts, unless that would lose or misread a
// message. It sends the same frames to a real RocketMQ and to raftmq, and compares the responses:
//
//	go test ./test/differences -v -args -rocketmq
//
// That needs Java and Maven. With -list, it prints the known differences too, and -only selects probes by name.
//
// # What it is not
//
// It runs no client library, which test/compat does, and it injects no fault. What raftmq accepts or returns beyond
// RocketMQ is no difference.
//
// # Flow
//
// client_requests_test.go and admin_requests_test.go list well-formed requests, and variants_test.go derives the probes
// from them: the same request as old or careless clients write it, and for topics and consumer groups that do not
// exist. side_test.go sends a probe to one of the two clusters, and facts_test.go reduces the response to what a client
// can learn from it. A difference fails the test unless exceptions_test.go has it.
//
// # Invariants
//
//  1. Every exception is a row of docs/compat.md, with its reason, and explains at least one difference.
//  2. A probe that changes or deletes a topic or consumer group has its own, so that the order of probes does not
//     matter.
package differences
