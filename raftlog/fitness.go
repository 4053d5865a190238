package raftlog

import (
	"fmt"
	"slices"
	"time"
)

// This file has the rule that says who is fit to lead (design D50). handover.go acts on it.

// Defect is a reason why a member is unfit to lead. A greater value is more serious.
type Defect int

const (
	Fit        Defect = iota
	SlowDisk          // its fsyncs take much longer than those of a majority
	NoStore           // it cannot use the object store, and another member can
	WrongClock        // its clock differs from those of a majority
	FullDisk          // it would refuse sends
)

// String returns a name for logs and JSON.
func (d Defect) String() string {
	return [...]string{"fit", "slow_disk", "no_object_store", "wrong_clock", "full_disk"}[d]
}

// Fitness is the verdict on one member.
type Fitness struct {
	Defect Defect
	Reason string // the measurements, "" if it is fit
}

const (
	// clockTolerance is how far a clock may be from the agreed one. It exceeds the error of the measurement.
	clockTolerance = 3 * time.Second
	// A disk is slow if its fsyncs take slowFactor times as long as those of a majority, and slowMargin longer. The
	// margin is the period of Linux's CPU limits, which can lengthen every fsync of a busy process.
	slowFactor = 4
	slowMargin = 100 * time.Millisecond
)

// condition is what the leader knows about a voter that answers.
type condition struct {
	id ServerID
	// hasClock is false for a member of an earlier release. The clocks are relative to vitalsBoard.began.
	hasClock     bool
	system, wall time.Duration
	fsync        time.Duration // negative if unknown
	full         bool
	storeErr     error
}

// judge returns the gravest defect of each member that has one. quorum is that of all voters. agreed is the agreed
// clock, or nil if there is none.
func judge(members []condition, quorum int, agreed *time.Duration) map[ServerID]Fitness {
	usual, hasUsual := quorumFsync(members, quorum)
	storeWorks := slices.ContainsFunc(members, func(c condition) bool { return c.storeErr == nil })
	wrongClocks := 0
	for _, c := range members {
		if c.clockError(agreed) != 0 {
			wrongClocks++
		}
	}
	unfit := map[ServerID]Fitness{}
	for _, c := range members {
		off := c.clockError(agreed)
		// A majority is wrong while its corrected clocks settle, which is no defect. But system clocks that have left
		// the agreed time in different ways are wrong, however many they are, as long as another member keeps it.
		hasLeft := off != 0 && (c.system-*agreed).Abs() > clockTolerance && wrongClocks < len(members)
		isOutvoted := off != 0 && wrongClocks < quorum
		switch {
		case c.full:
			unfit[c.id] = Fitness{FullDisk, "its disk is too full"}
		case isOutvoted || hasLeft:
			unfit[c.id] = Fitness{WrongClock, describeClockError(off)}
		case c.storeErr != nil && storeWorks:
			unfit[c.id] = Fitness{NoStore, "it cannot use the object store: " + c.storeErr.Error()}
		case hasUsual && c.fsync >= max(slowFactor*usual, usual+slowMargin):
			unfit[c.id] = Fitness{SlowDisk, fmt.Sprintf("an fsync takes %v, and %v on a majority", c.fsync.Round(time.Millisecond), usual.Round(time.Millisecond))}
		}
	}
	return unfit
}

// clockError returns how far the worse of the member's two clocks is ahead, or 0 if that is within the tolerance. The
// system clock shows a jump before the member acts by it, and the wall clock until the member has accepted its end.
func (c condition) clockError(agreed *time.Duration) time.Duration {
	if agreed == nil || !c.hasClock {
		return 0
	}
	off := c.system - *agreed
	if wallOff := c.wall - *agreed; wallOff.Abs() > off.Abs() {
		off = wallOff
	}
	if off.Abs() <= clockTolerance {
		return 0
	}
	return off
}

func describeClockError(off time.Duration) string {
	way := "ahead of"
	if off < 0 {
		way = "behind"
	}
	return fmt.Sprintf("its clock is %v %s those of a majority", off.Abs().Round(time.Second), way)
}

// agreedClock returns the middle one of the system clocks, if a quorum of them is within the tolerance of it.
func agreedClock(members []condition, quorum int) (agreed time.Duration, ok bool) {
	var clocks []time.Duration
	for _, c := range members {
		if c.hasClock {
			clocks = append(clocks, c.system)
		}
	}
	if len(clocks) < quorum {
		return 0, false
	}
	slices.Sort(clocks)
	middle := clocks[len(clocks)/2]
	near := slices.DeleteFunc(clocks, func(c time.Duration) bool { return (c - middle).Abs() > clockTolerance })
	return middle, len(near) >= quorum
}

// quorumFsync returns the time in which the fastest quorum completes an fsync, so a commit under any leader takes at
// least that long. A member whose time is unknown counts as being as fast as the fastest one.
func quorumFsync(members []condition, quorum int) (usual time.Duration, ok bool) {
	var known []time.Duration
	for _, c := range members {
		if c.fsync >= 0 {
			known = append(known, c.fsync)
		}
	}
	if len(members) < quorum || len(known) == 0 {
		return 0, false
	}
	slices.Sort(known)
	unknown := len(members) - len(known)
	return known[max(quorum-1-unknown, 0)], true
}
