// Package harness starts real processes for tests: it builds raftmq as users get it, runs its commands and servers,
// and drives dev clusters. Whatever it starts ends with the test, and shows the end of its log if the test has failed.
//
// # What it is not
//
// It injects no faults beyond signals; package test/cluster does, in namespaces of its own. The modules in test/compat
// cannot import it, because requiring this module would raise the versions of the stock clients' dependencies.
//
// # Flow
//
// program.go builds raftmq and runs commands. process.go starts servers, and cluster.go dev clusters, for which
// cluster_file.go writes a file. ports.go finds free ports, setup.go makes files and directories, and wait.go waits for
// a condition. driver.go talks to the processes that run stock clients.
//
// # Environment
//
//	TEST_BINARY  the program under test; default: it is built
//	REQUIRE      if not empty, a missing tool fails a test instead of skipping it
package harness
