// Package brokertest runs a raftmq cluster inside a Go test, as net/http/httptest runs an HTTP server.
//
//	mq := brokertest.Start(t, brokertest.Options{Topics: []string{"orders"}})
//	p, err := rocketmq.NewProducer(producer.WithNameServer([]string{mq.NameServerAddr}))
//
// The cluster consists of a NameServer, one broker group and the gRPC proxy. It runs the same code as the raftmq
// binary, listens on free loopback ports, keeps its data in the test's temporary directory and stops when the test
// ends. Clusters are independent of each other, so tests may run in parallel.
//
// # What it is not
//
// It has no admin port, console or access control. It uses real sockets and real time, so it does not work inside a
// testing/synctest bubble. Tests in other languages can use "raftmq server --free-ports --ephemeral".
//
// # Flow
//
// Start (cluster.go) opens all ports, runs the servers and waits until a send would succeed. Each member (member.go)
// makes all its connections through a network (network.go), which KillLeader disconnects. The gRPC port accepts both
// TLS and plain text (tls.go).
//
// # Invariants
//
//  1. A killed member sends nothing more: it neither transfers leadership nor unregisters from the NameServer.
//  2. No address changes while the cluster exists, even if a member is restarted.
//
// # Concurrency
//
// The methods of a Cluster may be called from several tests at once, and then run one after the other. They report
// errors with t.Fatal, so each must be called from the goroutine of the test that is passed to it.
package brokertest
