// Package placement resizes topics and retires broker groups: it serves the requests, and drives the steps.
//
// # What it is not
//
// It does not know the steps: internal/admin/placement has them. Package catalog stores the steps, package produce
// refuses the sends, and package registrar tells the NameServers.
//
// # Flow
//
//	handle_placement.go  the rules, the status of a topic, and the validation of changes
//	handle_operation.go  records an intent, and reports its progress
//	coordinator.go       the leader task: drives the operations, or serves the leader that does
//	journal.go           the progress of an operation
//	holdings.go          what keeps a broker group from being retired
//	handle_loss.go       what a change would destroy, as package backlog counts it
//	resizing.go          the topics that refuse sends, for the member's status
//
// # Invariants
//
//  1. A leader reports only after it has synced with the catalog and a quorum has confirmed it.
//  2. Where it is unknown how far a consumer group has come, it counts as having consumed nothing.
//  3. A step names its intent, and the catalog refuses it once that is cancelled or replaced.
//
// # Concurrency
//
// The handlers only read the state. Each operation in progress has a goroutine. All methods may be called concurrently.
//
// # Tests
//
// Its tests are in test/catalog/resize*_test.go, test/catalog/operations_test.go and broker/retire_test.go.
package placement
