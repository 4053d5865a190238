// Package stock sends messages as RocketMQ's Java producer does, so that histories see what its users would.
//
// # What it is not
//
// It is no client for applications: it sends one message at a time and keeps statistics of nothing. Package client is
// the project's own; it knows a group by one name only. Package test/compat runs the real ones.
//
// # Flow
//
// A Producer asks a NameServer for the route now and then, and makes a list of queues of it, the same queue of a group
// under each name that the group has. A Selector chooses from the list: by the hash of a key, or another name after
// each failure. Send keeps the message's unique id over all attempts.
package stock
