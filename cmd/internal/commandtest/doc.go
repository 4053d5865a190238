// Package commandtest helps the tests of commands: it builds raftmq as users get it, runs it or one family of its
// commands, starts dev clusters, and finds free ports.
//
// # What it is not
//
// No program imports it.
package commandtest
