package main

// segmentMutants are faults in how the log takes and frees disk space.
var segmentMutants = []mutant{
	{
		name: "segments-ignore-log-size", what: "an idle log preallocates large segments",
		file: "raftlog/commitlog/growth.go", is: "min(logBytes, (freeBytes-o.ReserveBytes)/2)", becomes: "min(o.SegmentBytes, (freeBytes-o.ReserveBytes)/2)",
		pkg: commitlogTests, test: "TestPreallocationFollowsTheLog",
	},
	{
		name: "growth-takes-reserve", what: "a short log preallocates the reserve that other logs on the disk need",
		file: "raftlog/commitlog/growth.go", is: "min(logBytes, (freeBytes-o.ReserveBytes)/2)", becomes: "logBytes",
		pkg: commitlogTests, test: "TestAShortLogTakesAtMostHalfOfTheRoom",
	},
	{
		name: "spare-out-of-reach", what: "a full disk refuses the last record of a segment, so the spare is never used",
		file: "raftlog/commitlog/append.go", is: "if size == 0 {", becomes: "if true {",
		pkg: commitlogTests, test: "TestDiskFillsAtEachPointOfGrowth",
	},
	{
		name: "no-smaller-segment", what: "a follower refuses entries although a small segment would fit",
		file: "raftlog/commitlog/roll.go", is: "return l.makeSpare(smallest)", becomes: "return nil, err",
		pkg: commitlogTests, test: "TestASmallSegmentIsTriedWhenALargeOneIsRefused",
	},
	{
		name: "spare-not-awaited", what: "an append is refused while the last free space is being made into its spare",
		file: "raftlog/commitlog/keeper.go", is: "\tl.preparing.Lock()\n\tdefer l.preparing.Unlock()\n", becomes: "",
		pkg: commitlogTests, test: "TestAnAppendWaitsForTheSpareBeingMade",
	},
	{
		name: "spare-stays-large", what: "retention does not free the spare of a log that has become short",
		file: "raftlog/commitlog/retain.go", is: "\tl.shrinkSpare()\n", becomes: "",
		pkg: commitlogTests, test: "TestPreallocationFollowsTheLog",
	},
	{
		name: "restarts-extend-segment", what: "each start extends the newest segment, so that it is never sealed",
		file: "raftlog/commitlog/growth.go", is: "min(fileBytes, usedBytes+o.smallestSegment())", becomes: "usedBytes + o.smallestSegment()",
		pkg: commitlogTests, test: "TestSegmentsEndDespiteRestarts",
	},
	{
		name: "small-segment-needs-spare", what: "a member that starts with less free space than a segment cannot store an election",
		file: "raftlog/commitlog/append.go", is: "&& limit < l.opts.SegmentBytes {", becomes: "&& false {",
		pkg: commitlogTests, test: "TestASmallSegmentGrowsIfNoSpareFits",
	},
	{
		name: "spare-replaced-in-two-steps", what: "an append on a full disk is refused while retention replaces the spare",
		file: "raftlog/commitlog/reuse.go", is: "if replaced := l.spare.Swap(s);", becomes: "l.dropSpare()\n\tif replaced := l.spare.Swap(s);",
		pkg: commitlogTests, test: "TestAnAppendFindsASpareWhileItIsReplaced",
	},
	{
		name: "untrimmed-segment-is-fatal", what: "the log fails if a full disk refuses to shorten a segment that ends early",
		file: "raftlog/commitlog/roll.go", is: " && !vfs.IsFull(err) {", becomes: " || vfs.IsFull(err) {",
		pkg: commitlogTests, test: "TestASegmentEndsEarlyWithoutBeingTrimmed",
	},
	{
		name: "reset-keeps-large-spare", what: "a log that a snapshot has emptied starts with a segment sized for the old log",
		file: "raftlog/commitlog/reset.go", is: "case s.limit > smallest:", becomes: "case false:",
		pkg: commitlogTests, test: "TestAResetStartsWithTheSmallestSegment",
	},
}
