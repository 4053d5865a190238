// Package v5 puts the stock clients for gRPC to the test: those for Java, Go, Node and Python, against a three-node
// group of its own.
//
// # What it is not
//
// It has no case for one client alone: each client has a driver that does what it reads, and every case runs with all
// of them. The clients for the remoting protocol are package compat's. It is a module of its own, since no process may
// link the types of the protocol twice.
//
// # Drivers
//
// A driver (go/, java/, node/, python/; scripts/compat-v5.sh builds and runs them) reads requests from its input, a
// JSON object on each line. "n" numbers them: the answer has the same number, and an "error" if it failed. What a push
// consumer is given comes on lines without a number.
//
//	{"n":1,"do":"send","topic":"T","body":"b","tag":"a","keys":["k"],"lane":"message group","after":1500,"properties":{"k":"v"}}   answer: id, handle
//	{"n":2,"do":"send","topic":"T","body":"b check=commit","verdict":"none"}       a transaction: commit, rollback, or none until the server asks
//	{"n":3,"do":"recall","topic":"T","handle":"…"}                                  answer: id
//	{"n":4,"do":"push","group":"G","topic":"T","filter":"a || b"}                   "sql":true makes the filter an expression
//	{"n":5,"do":"simple","group":"G","topic":"T","filter":"*","wait":3000}
//	{"n":6,"do":"receive","group":"G","most":16,"lease":10000}                      answer: got, each message with a ref
//	{"n":7,"do":"ack","ref":1}
//	{"n":8,"do":"change","ref":1,"lease":10000}
//	{"n":9,"do":"stop","group":"G"}
//	{"n":10,"do":"litePush","group":"G/2","topic":"T"}                              "/2" tells consumers of one group apart; Java also has "liteSimple"
//	{"n":11,"do":"subscribe","group":"G/2","lite":"L","from":"offset","at":3}       "from" (Java, Node) is min, max, offset, tail or time; also "unsubscribe"
//
// A send may have a "priority" or a "lite" topic. Times are milliseconds. The listener of a push consumer does what the
// body says: "x fails=2" fails at the first two attempts, "x takes=500" takes half a second, and "x suspends=3000"
// suspends its lite topic for three seconds when the driver first sees it.
//
// A push consumer may have a number of "listeners", or with Node be "synchronous". The driver in java-5.0.7/ knows only
// "push" and "stop". Java and Go always use TLS; the push consumers for Node and Python do if DRIVER_TLS is set.
//
// # Applications
//
// TestApplications takes a table of push consumers (applications_rows_test.go) through events, on clusters of its own
// from "config init --secure" (applications_site_test.go, applications_network_test.go), and judges the calls of their
// listeners (applications_verdict_test.go).
//
// # Examples
//
// TestExamples compiles and runs the programs in examples/, including those for the remoting protocol, with the
// libraries that this package and package compat have fetched.
//
// # Credentials
//
// Authentication is on (access_test.go). The clients' user may only publish and subscribe, and each client runs in the
// time zone UTC+14 or UTC-12. A run fails if a broker refused a request that no test meant to be refused.
// TestQuickStarts, TestExamples and every test with -anonymous run without credentials.
//
// # Concurrency
//
// A driver works on all its requests side by side. Cases run in parallel: most of their time is waiting. The leader is
// killed before they start.
//
// # Environment
//
//	TEST_BINARY  the program under test; default: it is built
//	PORT_BASE    the first of 100 ports; default 28500
//	REQUIRE      if not empty, a client that cannot be built fails its tests instead of skipping them
//	RUST         if not empty, the client for Rust runs too
//
// All servers listen on loopback, except RocketMQ's proxy, which has no setting for that.
package v5
