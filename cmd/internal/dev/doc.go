// Package dev runs a whole cluster of real processes on this machine: a NameServer and the nodes of one or more broker
// groups.
//
// # What it is not
//
// It prints nothing and knows no exit codes; the commands of raftmq dev do. It is no supervisor: a node that is killed
// stays dead until it is started.
//
// # Flow
//
// Plan or Adopt lay a new cluster out, with the ports of layout.go, and Create writes its directory; Open finds it
// again. Start runs the program that calls it as a process of the cluster (start.go), and WaitReady returns when a send
// would succeed. Status asks the admin ports.
//
// # Invariants
//
//  1. It touches no process that it cannot tell to be its own: the command line names the pid file of the cluster.
//  2. It removes no file that it did not make.
//  3. Its processes outlive the command that started them and hold nothing open of its caller.
//
// # Concurrency
//
// A Cluster belongs to one goroutine. Two commands may work on one directory; the members lock theirs.
package dev
