// Package dispatch decides for each request whether this member serves it, forwards it to the leader or keeps it
// waiting.
//
// It implements no request and knows handlers only by their rpc.Rule. Waiting is done by rpc.Gate, and permissions are
// checked by package auth.
//
// # Flow
//
// A client's request arrives in [Dispatcher.Serve], and a forwarded one in [Dispatcher.ServePeer] (dispatch.go). The
// dispatcher looks up the rule, sets the deadline and authorizes the client. Depending on the rule and this member's
// role, it then runs the handler, parks the request in the gate or passes it to the [Forwarder] (forward.go). The
// forwarder multiplexes the requests of all clients on one stream to the leader and relays the responses. networks.go
// resolves the member addresses that message ids must contain for clients on particular networks. admin_access.go
// asks package adminaccess who may administer while no ACL rules decide that.
//
// # Invariants
//
//  1. A request without a rule is rejected, and so is a request of class Peer that comes from a client.
//  2. A forwarded request that wants a response is never forwarded again (invariant 3 of package broker).
//  3. A request that may have reached a leader is sent again only if it is repeatable, or if it is a one-way send,
//     which carries an id for de-duplication (invariant 2 of package broker).
//  4. A forwarded request stops waiting on the leader before the forwarding member gives up on it.
//  5. A forwarded send is recycled only when its success has been relayed. Nothing else holds it then: a send waits in
//     one place at a time, and the stream has returned its body when the call ends.
//
// # Concurrency
//
// Serve and ServePeer run on the reader goroutine of a connection and must not block. The dispatcher keeps its mutable
// state in atomics. Forwarder.mu guards the links to leaders, and is not held while dialing, sending or replying. Only
// [Forwarder.Run] opens streams.
//
// # Tests
//
// Besides its own tests, see broker/forward*_test.go, broker/dispatch_queries_test.go and broker/three_test.go.
package dispatch
