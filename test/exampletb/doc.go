// Package exampletb gives a Go example, which has no *testing.T, what package brokertest needs of one.
//
// It is no test runner: a failure panics, which fails the example. One goroutine uses a T.
package exampletb
