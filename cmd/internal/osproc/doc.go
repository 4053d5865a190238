// Package osproc signals, detaches and recognises raftmq's own processes on Linux, macOS and Windows.
//
// # What it is not
//
// It does not decide when a process starts or stops; packages dev and process do.
//
// # Flow
//
// On Unix, signals and process groups are those of the kernel (signal_unix.go), and a process is recognised by the pid
// file on its command line.
//
// Windows has no signals between processes that do not share a console. There, Notify creates a named event for each
// signal and Signal sets it (signal_windows.go). A process that was given a pid file announces it with one more named
// event (identity_windows.go). All these events disappear with their process.
//
// On Linux, a process can also release the memory that only its start has needed (memory_linux.go).
//
// # Invariants
//
//  1. A process that does not listen for SIGINT or SIGTERM is ended by them, on Windows too.
//  2. On Windows a signal from Signal reaches one caller of Notify, not all of them. Ctrl-C reaches all.
//
// # Concurrency
//
// All functions may be called from any goroutine.
package osproc
