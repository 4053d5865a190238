// Package statictopic encodes the mapping of a static topic: which of the topic's logical queues one broker group hosts.
//
// RocketMQ maps each logical queue to a list of physical queues, so that it can move between brokers. Here a logical queue never moves, and its physical
// queue has the same id and the same offsets. Every broker group of the topic has as many queues as the topic has logical ones, and leaves those empty that
// it does not host. So no request needs translating, and a consumer that knows nothing of static topics reads all messages.
//
// # What it is not
//
// It changes no topic; broker/internal/admin does.
//
// # Invariants
//
//  1. A logical queue is hosted by at most one broker group, and by that one until the topic is deleted.
//  2. A message is stored only in a queue that its broker group hosts, because clients that know static topics read no other.
//  3. A topic is static in all its broker groups or in none.
package statictopic
