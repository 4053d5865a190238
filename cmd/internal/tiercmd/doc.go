// Package tiercmd has the commands raftmq tier status, verify, skip, take-over and off.
//
// # What it is not
//
// It never opens the object store, and needs no credentials for it. The leaders do the work (broker/internal/archive),
// through their admin ports.
//
// # Flow
//
// status.go prints what the members report, and the findings of the health rules. verify.go has each leader check its
// archive, step by step. changes.go has the commands that give something up.
//
// # Invariants
//
//  1. Nothing is given up before the command has said what is lost, and the operator has confirmed it or passed --yes.
//  2. verify exits with 0 only if every selected object of every selected broker group was checked.
package tiercmd
