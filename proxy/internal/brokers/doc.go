// Package brokers sends the requests of a proxy to broker groups, and remembers what they and the NameServers say.
//
// # What it is not
//
// It knows nothing of sessions, and gives no request a meaning.
//
// # Flow
//
// A proxy has one [Cluster] (cluster.go), with the routes of topics (router.go), the settings of topics and consumer
// groups (settings.go), and the addresses of leaders (directory.go, nameservers.go). Each gRPC client has a [Client]
// (client.go), so that it looks to brokers like one of their own, with its address, language and credentials
// (credentials.go). Requests to a member that has died or is isolated are repeated at its successor (watchdog.go).
// The relay for remoting clients has its own connections, and uses only the addresses of leaders.
//
// # Invariants
//
//  1. A request is sent again only if it certainly had no effect before, or if it may be executed twice.
//  2. A cached route is forgotten only if its topic is known to be deleted.
//
// # Concurrency
//
// Everything is safe for concurrent use. No mutex is held while a broker is asked.
package brokers
