// Package lightadmin lists, describes, reads and deletes light queues and lite topics, for the raftmq commands and the
// console.
//
// # What it is not
//
// It does not serve the requests; broker/internal/lightqueue does. It prints nothing.
//
// # Flow
//
// lightadmin.go has the requests, which RocketMQ lacks. Each concerns one broker group, which has its own light queue
// of a given name. merge.go asks several broker groups and merges their answers. read.go reads messages, and send.go
// finds the queue that stores a lite topic. settings.go converts the tools' options to attributes of topics and
// consumer groups.
//
// # Invariants
//
//  1. A merged answer names every broker group that did not answer.
//  2. While all broker groups answer, the pages of a listing have each light queue exactly once for each broker group
//     that has it.
//
// # Concurrency
//
// ListAll and DescribeAll ask each broker group on a goroutine of its own, and wait for all of them.
package lightadmin
