// Package mqadmin is RocketMQ's mqadmin for those who have its commands in their fingers and their scripts.
//
// # What it is
//
// The commands that operators type daily, under RocketMQ's names, with its option letters and its columns, over package client. They work with
// any RocketMQ cluster.
//
// # What it is not
//
// It is not where raftmq's own operation lives: members, images and files are commands of package cli. A command that RocketMQ has and this
// package has not is refused with the names of those that there are.
//
// # Flow
//
// Run looks the command up in the table (commands.go), reads the options by its synopsis (options.go), and calls it. Those about a cluster are in cluster.go,
// replicas.go, namesrv.go and clean.go, those about topics and queues in topic.go, queue.go and lists.go, those about groups in group.go, consumer.go and
// offset.go, those about messages in message.go, print.go, trace.go and latency.go. docs/commands.md says what differs from RocketMQ's.
//
// # Invariants
//
//  1. What a script reads goes to the output, errors are returned; RocketMQ prints both and ends with exit code 0.
//  2. The synopsis is the only description of a command's options; long_options.go adds their long names.
//
// # Concurrency
//
// A command runs on one goroutine.
package mqadmin
