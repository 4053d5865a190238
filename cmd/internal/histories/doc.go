// Package histories tests combinations of features, operations and faults on a whole cluster, in virtual time.
//
// The nodes run raftmq broker and raftmq namesrv with the file of raftmq config init, and the operator runs the real
// commands. Only the network, the bucket, the clocks and the time of an fsync are simulated. docs/internals/testing.md
// says how to run the histories.
//
// # Flow
//
//	plan_test.go        a seed becomes a plan: a list of words
//	exclusions_test.go  the combinations of words that are known to fail
//	history_test.go     carries out a plan
//	site_test.go        machines, and the processes and commands on them
//	workload_test.go    the kinds of topics and their producers
//	consumers_test.go   the kinds of consumers
//	actions_test.go     what an operator does on an ordinary day
//	disasters_test.go   lost data, the runbooks for it, and operators' mistakes
//	faults_test.go      what goes wrong while a command runs
//	hardware_test.go    pauses, slow disks and wrong clocks
//	verdict_test.go     the verdict checker
//	ledger_test.go      the delivery checker
//	checkers_test.go    the routing, access and repair checkers
//
// subscriptions_test.go has the lag checker, and a consumer group that changes its subscriptions.
// manual_test.go runs the deployment guide and the recovery page from their text, in the shell of shell_test.go.
//
// # Concurrency
//
// The test's goroutine is the operator, and injects the faults. Clients and the routing and access checkers have
// goroutines of their own.
package histories
