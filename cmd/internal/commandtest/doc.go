// Package commandtest gives the tests of commands what needs the commands' own packages: it runs one family of commands
// in the test's process, and creates dev clusters as "raftmq dev up" does. Package test/harness runs the processes.
//
// # What it is not
//
// No program imports it.
package commandtest
