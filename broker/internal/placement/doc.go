// Package placement serves the requests with which topics are resized and broker groups retired.
//
// # What it is not
//
// It takes no step by itself: internal/admin/placement decides when each is due. Package catalog stores the steps, package produce refuses the sends, and
// package registrar tells the NameServers.
//
// # Flow
//
//	handle_placement.go  the rules, the status of a topic, and the validation of changes
//	holdings.go          what keeps a broker group from being retired
//	handle_loss.go       what a change would destroy, as package backlog counts it
//	resizing.go          the topics that refuse sends, for the member's status
//
// # Invariants
//
//  1. A leader reports only after it has synced with the catalog and a quorum has confirmed it.
//  2. Where it is unknown how far a consumer group has come, it counts as having consumed nothing.
//
// # Concurrency
//
// The handlers only read the state. All methods may be called concurrently.
package placement
