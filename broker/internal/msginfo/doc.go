// Package msginfo derives facts from stored messages for the packages that handle them. It changes nothing and proposes
// nothing. Package remoting/message defines the encoding of a message.
//
// topic_kinds.go classifies topics and finds the topic whose permissions apply to a message. origin.go finds the topic
// from which a retried message came. indexed.go computes tags codes and the hashes of the key index. recovery.go
// detects a physical offset that was reused after a restore or a recovery. read.go reads and decodes messages.
//
// A producer can set any property. So a property that names another topic is trusted only in the topics in which the
// broker sets or verifies it.
//
// The package has no state, and all functions are safe for concurrent use. Read may block on the disk.
//
// # Tests
//
// Besides its own tests, see broker/inspect*_test.go.
package msginfo
