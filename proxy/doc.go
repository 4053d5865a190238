// Package proxy is the endpoint for the clients of RocketMQ 5, which speak gRPC. Each request becomes one of the
// remoting protocol. [Remoting] is the endpoint for clients that speak that protocol themselves (internal/relay).
//
// # What it is not
//
// It stores nothing, and none of its state has to survive a restart: the brokers keep messages, leases and
// transactions. It imports no broker code, and reaches a member in the same process through a connection in memory.
//
// # Flow
//
// gRPC reads a request and calls the method of the same name. Before that an interceptor (answer.go) finds the session
// of the client; what the method returns as an error becomes the status of its answer. This package answers routes
// (route.go), settings and heartbeats (clients.go), and passes the rest on (methods.go). Imports point down this list:
//
//	internal/produce, internal/consume  the requests of producers and of consumers
//	internal/session                    the clients: identity, liveness and telemetry
//	internal/brokers                    routes, settings, and requests to broker groups
//	internal/convert                    messages and status codes of the two protocols
//
// # Invariants
//
//  1. The verdict on a request is the status in its answer. Only Telemetry, and what is no request of this protocol,
//     ends with an error of gRPC.
//  2. An answer leaves before the deadline of its request.
//  3. Routes name the address that the client itself has dialled.
//
// # Concurrency
//
// gRPC runs each method on a goroutine of its own. All goroutines end with Run.
package proxy
