// Package clientversions runs a table of old and third-party clients, side by side and with their default settings:
//
//	go test ./test/clientversions -v -timeout 30m -args -table
//
// Each row sends singly and in batches, consumes with one retry, and goes on when a follower and then the leader is
// killed. -only selects rows by name, and -proxy puts raftmq proxy before the remoting clients. It needs Linux, Java,
// Maven, Python and Node, and fetches the clients on first use.
//
// # What it is not
//
// It tries little with each client; test/compat tries much with the newest ones. It asserts no latency.
//
// # Flow
//
// rows_test.go has the table. install_test.go fetches a client into the user's cache, and runs it in a driver from
// testdata, which speaks the protocol of harness.Driver. No registry has the Lua and Erlang clients, so frames_test.go
// sends the frames that they send. site_test.go starts the clusters, and table_test.go takes the rows through the
// steps.
//
// # Invariants
//
//  1. A row that can log in runs on a cluster from "config init --secure". The others share one with --open-clients.
//  2. The versions of the rows are those that docs/clients.md calls tested.
package clientversions
