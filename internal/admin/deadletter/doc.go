// Package deadletter reads the dead letters of a consumer group, and sends them again: for the commands, and for the
// console.
//
// # What it is not
//
// It cannot delete single dead letters, only the whole dead-letter topic (purge.go). It shows nothing to people.
//
// # Flow
//
// read.go pulls the group's dead-letter topic, queue after queue up to where it ended when the reading began, and
// filters. letter.go says what a message is to users. resend.go sends it, after it has looked for a copy that an
// earlier run sent. history.go looks for such copies for a listing.
//
// # Invariants
//
//  1. Memory holds one answer of a broker, however many dead letters there are.
//  2. A message that was sent again has the property DEAD_LETTER, with the place of the dead letter: the mark and the
//     message are stored together or not at all.
//
// # Concurrency
//
// Reading is one goroutine; the messages of one answer are sent some at a time, in any order.
package deadletter
