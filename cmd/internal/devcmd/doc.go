// Package devcmd implements raftmq dev, with one file for each subcommand.
//
// # What it is not
//
// It does not manage processes or files itself; package dev does. The flags and node operations that it shares with
// raftmq bench are in package devctl.
//
// # Flow
//
// up.go creates or opens the cluster in --dir, starts the processes that are not running and waits until a send would
// succeed. The other subcommands open that directory, act and exit; the cluster's processes outlive them.
package devcmd
