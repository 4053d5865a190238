// Package consume serves the requests of gRPC consumers: receives, acknowledgements, offsets and lite subscriptions.
//
// # What it is not
//
// It keeps neither order nor retries: brokers lease each message, and one of a message group at a time.
//
// # Flow
//
// A receive is validated (receive_request.go) and becomes a pop (receive.go, receive_take.go, lite_receive.go). That of
// a simple consumer looks at every broker group and topic (receive_anywhere.go, receive_priority.go,
// receive_rotation.go). That of a push consumer waits for room (receive_push.go, window.go), and its leases are renewed
// (renewals.go, renew.go, suspects.go). Acknowledgements end leases, in batches (ack*.go, leases.go). broadcast.go
// tells brokers which instance a request is from, and policy.go tells a client the settings of its consumer group.
// assignments.go tracks the queues of a push consumer, and clients.go says how the stock clients differ.
// supersede.go keeps messages from the pops that the proxy has given up. repetition.go keeps a late pop from freeing
// messages, and makes a client repeat a receive whose pop got no answer.
// assigned_route.go keeps a push consumer's assignments while a NameServer lacks broker groups.
//
// # Invariants
//
//  1. A push consumer holds at most its listeners plus what it has just finished, and the probes of a full window.
//  2. A message is given back only if its consumer cannot have it, or has left its group. In doubt its lease runs out.
//  3. No message waits long behind a long poll for another broker group or topic.
//
// # Concurrency
//
// Everything is safe for concurrent use. No mutex is held while a broker is asked.
package consume
