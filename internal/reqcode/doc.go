// Package reqcode numbers the remoting requests that only raftmq has.
//
// # What it is not
//
// It describes no request. The package named beside a code does that, with the request's header and body. RocketMQ's
// codes are in package protocol.
//
// # Invariants
//
//  1. A number is given once, and never changes.
//  2. Every number fits the 16 bits of RocketMQ's binary header.
package reqcode
