// Package relay passes a client's request to another broker group.
//
// # What it is not
//
// It does not decide which broker group should serve a request; package produce does that for replies. Requests for the
// leader of this broker group go through package dispatch.
//
// # Flow
//
// [Client] opens one stream for each broker group, at the Raft port of the first member that accepts it. That member
// serves the request as if it had the client's connection, so it waits for its leader and forwards the request there.
//
// # Invariants
//
//  1. Both ends of a stream have proved that they know the Raft secret of the broker group that serves it.
//  2. That broker group checks the client's permissions again.
//
// # Concurrency
//
// All methods may be called from any goroutine.
//
// # Tests
//
// Its tests are in broker/relay_test.go and test/catalog/replies_test.go.
package relay
