// Package defaults checks that stock consumers with default settings miss no message, on three real nodes from
// raftmq config init --secure.
//
//	go test -v ./test/defaults -java 5.5.1 [-rows 'push, Go']
//
// It prints a table with a row for each kind of consumer, and a column for each event in its life. A cell says how many
// messages the consumer group missed, how many the brokers counted as skipped, and whether the lag was right. It ends
// with the longest wait of a message, and the share of the busiest instance.
//
// # What it is not
//
// It asserts no time, and counts no duplicates. Packages compat and v5 test the clients' features.
//
// # Flow
//
// network_test.go moves the test into a network namespace, for which it needs Linux, unshare and ip.
// cluster_test.go starts the servers. driver_test.go starts a process for each client library; those for gRPC use a
// local proxy. The clients get addresses, credentials and TLS, and no other setting. Each row has its own topic and
// consumer group (row_test.go), and passes through the columns in order (table_test.go). broadcast_test.go has a
// consumer group that broadcasts.
//
// # Invariants
//
//  1. No message is missed, except by 4.x consumers in the rolling deployment, and all of those are counted.
//  2. The lag is right if it is never below the number of messages that are neither received nor counted, is exact
//     while the consumer group is stopped, and reaches zero.
//
// # Concurrency
//
// Each row is a goroutine. The rows wait for each other only before the columns with a fault.
//
// # Environment
//
//	TEST_BINARY  the program under test; default: it is built
package defaults
