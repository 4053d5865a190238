// Package placement decides which broker groups have a topic's queues: it places, expands and resizes topics, and
// retires broker groups. docs/scaling.md describes it for operators.
//
// # What it is not
//
// It keeps no state. The phase of a resize is an attribute of the topic, and that of a retirement is a setting, both
// written through the cluster catalog. Package broker/internal/placement serves the requests, and runs the steps on the
// catalog's leader. No message is ever copied.
//
// # Flow
//
//	requests.go  the requests, which the broker shares
//	survey.go    asks the leaders for their status, and chooses broker groups
//	put.go       creates or updates a topic for all tools, and decides in which broker groups
//	relay.go     the same for the console, which reaches leaders through its own members
//	create.go    creates a topic in some broker groups, or expands it
//	resize.go    the phases of a resize, and its cancellation
//	retire.go    the phases of a retirement, and its cancellation
//	operation.go the record of a wish, and how the catalog's leader drives it
//	watch.go     records a wish and shows its progress; below feature level 13 the command takes the steps instead
//	poll.go      repeats a step until it is done, and reports what it waits for
//
// # Invariants
//
//  1. A resize changes the write queues only after all broker groups of the topic refuse sends.
//  2. Sends resume no sooner than RouteDelay after the NameServers have had the queues that then apply.
//  3. Sends to new queues resume only after every consumer group has consumed what the topic held at the end of that
//     delay.
//  4. Read queues never shrink, so scheduled and half messages are released into queues that are still read.
//  5. Every change names the version or state that it was planned on, and has no effect on another. So any number of
//     commands may run, die and be repeated.
//  6. Unless it is forced, a broker group is retired only after it has refused sends and has nothing left to deliver.
//
// # Concurrency
//
// No goroutine outlives a call. A Resizer or a Retirer must be used by one goroutine at a time.
package placement
