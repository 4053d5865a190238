// Package events has the command that tells what happened to a cluster: elections with their reasons, restarts, disks,
// members and settings.
//
// # What it is
//
// Each broker group keeps its events on all members, so any that answers is asked. What the groups tell is put in the
// order of time, a sentence each.
//
// # What it is not
//
// It judges nothing: cluster status and doctor say what is wrong now.
//
// # Flow
//
// command.go has the flags, read.go asks the groups, and again and again with --follow.
//
// # Invariants
//
//  1. An event is shown once, whichever member tells of it.
//  2. No text of an event reaches a terminal as anything but text.
package events
