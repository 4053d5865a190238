// Command stages runs the project's checks for "make test", "make changed", "make stress", "make essential",
// "make ci" and "make campaign", and reports how long each took.
//
// # What it is not
//
// It tests nothing itself. Every stage is a "go test" command or a script that also runs alone;
// docs/internals/testing.md describes them.
//
// # Flow
//
// plan.go and campaign.go list the stages of each target, in phases. essential.go selects those of .ci/run, and says
// which changes call for the others. schedule.go runs one phase after the other, and
// its stages in lanes. stage.go starts a stage and keeps its log, gotest.go reads the events of "go test -json", and
// report.go prints the table of stages, the slowest tests, and for each failure the command that repeats it.
// failures.go ends the report with the names and messages of failed tests and subtests. journal.go lets an interrupted
// campaign resume, and budget.go limits its time.
//
// inventory.go finds the tests in the source, and ledger.go records which of them each stage ran. From the two,
// completeness.go derives what "make test" has left for later stages, and what no stage has run. change.go finds the
// packages and tests that a change affects.
//
// # Invariants
//
//  1. Only the build, the short tests and lint stop a run when they fail. Otherwise one run shows every failure. No
//     stage is ever run a second time.
//  2. Work that keeps a core busy runs beside the suites of real processes only at the lowest priority, and only if it
//     has no deadline in real time.
//  3. All stages build with the same flags, except for the race detector and the fuzzer, so they share the build cache.
//  4. Every test runs in a stage of CI, or elsewhere.txt says where it runs.
//
// # Concurrency
//
// Each lane is a goroutine that owns the result of its current stage. Lanes share only the standard output.
package main
