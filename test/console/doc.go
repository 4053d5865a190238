// Package console opens the pages of a three-node group in a real Chromium, and does there what people do.
//
// # What it is not
//
// It says nothing of how pages are built: it looks for what a person would look for, reads what is on the screen, and
// presses what is named on it.
//
// # Flow
//
// Each test starts a group of its own (group_test.go), with messages that were written to break pages, and opens a
// window of the one shared browser (browser_test.go). Tests of tables, charts and translations use fixed API responses
// instead (fake_test.go). Tests of faults that cannot be caused from outside a process run their cluster inside the
// test (inprocess_test.go). The tests run in parallel.
//
// It is a module of its own, so that the driver of the browser stays out of the project's. It needs Chromium, and npm
// for one test. Package test/harness lists its environment variables.
package console
