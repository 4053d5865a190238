// Package compat proves with stock clients that a cluster speaks RocketMQ's protocol: the Go client here, the Java
// clients and mqadmin in java/. Any RocketMQ-compatible cluster can be put to the test, Apache RocketMQ included, which
// is how the programs themselves are proved.
//
// # What it is not
//
// It does not disturb the shared cluster: scripts/measure/failover.sh kills leaders under the programs of cmd/pair. Only what needs
// other settings or dead nodes starts a raftmq cluster of its own (own_test.go; left out with -short). It knows nothing of
// the broker's own packages; it is a module of its own because the clients bring old dependencies.
//
// # Environment
//
//	NAMESRV_ADDR    a running cluster to test. Default: TestMain starts a three-node group and verifies its files afterwards
//	TEST_BINARY     the raftmq program. Default: a build of this source tree
//	PORT_BASE       the first of the 450 ports that the clusters use. Default: 23400
//	COMPAT_JAVA     Java clients for the cases of java/, such as "4.9.8 5.5.1 spring-2.3.6". Default: none
//	COMPAT_CASES    names of the Java cases that TestJavaCases runs. Default: all
//	COMPAT_CLIENTS  clients for TestAccessOfStockClients and TestFeaturesWithCredentials besides Go's, such as "java-5.5.1 node cpp". Default: none
//	REQUIRE         if not empty, a client that cannot be built fails its tests instead of skipping them
//
// A proxy relays no admin requests. If NAMESRV_ADDR is one, COMPAT_ADMIN_NAMESRV names the NameServers for those.
//
// With NAMESRV_ADDR, the clients of TestTraces take their credentials from the variables that users_test.go names.
//
// # Flow
//
// One file for each part of the clients' API: produce_test.go, order_test.go, consume_test.go, offset_test.go,
// retry_test.go, pull_test.go, reads_test.go, admin_test.go; mqadmin_test.go holds RocketMQ's mqadmin against ours; what they share is in cluster_test.go and sink_test.go. cmd/pair is a producer
// and a consumer that run for long and keep a journal (internal/pair), cmd/record relays connections to capture golden
// frames (internal/record).
//
// # Invariants
//
//  1. Every topic, group and client name is new in each run, so that runs do not meet and need no cleaning up.
//  2. Client settings are the defaults, except where a test says why not.
//  3. Tests assert outcomes, never latency. Deadlines only end a test that would otherwise hang.
//
// # Concurrency
//
// The tests run in parallel: most of their time is waiting for the clients' own timers, so TestMain raises the default
// of -parallel. The numbers of clusters and JVMs that run at a time are limited. The tests cannot run with -race: the
// client races with itself (its queues and subscriptions are read and written without a lock).
package compat
