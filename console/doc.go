// Package console serves the HTTP admin port of one process.
//
// # What it is
//
// Health (/healthz, /readyz, /startupz), Prometheus metrics (/metrics), the JSON API under /v1 that the raftmq commands and the console use, and the console
// itself (package web). One Go type describes each response, for the server and for [Client] alike.
//
// # What it is not
//
// It holds no state besides caches and the chart history (package history). The rules behind /v1/health are in package health.
// Topics, consumer groups, clients and messages are read from a local member ([broker.Inspector]), so they are available
// without a leader. Operations that it shares with the commands are in package admin.
//
// # Flow
//
// server.go runs the listener. routes.go lists every route with its permission and its handler; openapi.json is generated from that list. handlers.go creates one
// handler for each resource and gives it its dependencies. The handlers are in the files whose names begin with handle_.
//
// A request passes these steps:
//
//  1. caller.go identifies the caller by token, password or signature (signature.go, credentials.go).
//  2. authorize.go checks the route's permission (permissions.go). Without authentication, the address rules of guard.go apply.
//  3. router.go finds the local member of the broker group, or proxies the request to a node that has one. relay.go forwards membership changes to the leader.
//  4. The handler reads the member's state, or sends it a client-protocol request (operator.go), or one to each broker group (leaders.go). audit.go records changes that bypass the client port.
//  5. visibility.go removes what the caller may not see. Errors are localizable (localize.go).
//
// The handlers share the local members (local.go), the addresses of the cluster file (topology.go) and clients of other nodes (peers.go, discovery.go).
// They also share look-ups at the NameServers (nameservers.go), some response types (api_types.go) and the limits of the port (serving.go). Shared files use no handler.
//
// # Invariants
//
//  1. Unless rules are enforced, a request that changes something or reads messages comes from loopback and from no other site's page, or carries the admin token.
//  2. Profiles are served on loopback listeners only.
//  3. No response contains a secret.
//  4. Without authentication, a request from loopback names an IP address, localhost or this machine as its host, or carries the token. Probes and metrics are exempt.
//  5. With authentication on, every route of the list needs the token or a user with the route's permission, also from loopback.
//  6. This node sends its token only to the ports of its own configuration and broker groups, never to a port that only another node has named.
//  7. A change that may have been applied is reported as unknown, not as failed.
//  8. A node calls other nodes with the rights of its client, and sends them no password. On its own behalf it reads only /metrics/usage.
//
// # Concurrency
//
// A Server may be used from any goroutine. Run returns when everything that it started has ended.
package console
