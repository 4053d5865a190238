// Package devctl has the flags and node operations that raftmq dev and the fault injection of raftmq bench share.
//
// # What it is not
//
// It has no commands and manages no processes. It calls package dev, and adds what that package leaves out: printed
// results and errors with exit codes.
//
// # Flow
//
// Flags opens the cluster of --dir. Resolve turns "leader" or "follower" into a node id, and Kill, Crash and Start act
// on that node.
package devctl
