package main

// rollbackMutants are faults of restores, recoveries and drains.
var rollbackMutants = []mutant{
	{
		name: "restore-reuses-offsets", what: "a restored group does not renumber its queues",
		file: "raftlog/restore.go", is: "r.id.KeepOffsets = b.KeepOffsets", becomes: "r.id.KeepOffsets = true",
		pkg: simTests, test: "TestRestores",
	},
	{
		name: "recovery-reuses-offsets", what: "a recovered group does not renumber its queues",
		file: "raftlog/recover.go", is: "id.recoveredLineage(s.Successor), true, false", becomes: "id.recoveredLineage(s.Successor), true, true",
		pkg: simTests, test: "TestRestores",
	},
	{
		name: "lost-offset-is-kept", what: "an offset from the lost part of the log is taken for that of a new message",
		file: "broker/state/numbering.go", is: "shift + min(o-before, end)", becomes: "shift + o - before",
		pkg: simTests, test: "TestRestores",
	},
	{
		name: "other-restore-is-believed", what: "an offset from another restore of the backup passes over restored messages",
		file: "broker/state/numbering.go", is: "if o >= n.steps[step].lastWrite-end {", becomes: "if false {",
		pkg: "broker/state", test: "TestNoOldOffsetSkipsAMessage",
	},
	{
		name: "lost-group-begins-at-end", what: "a consumer group that a restore has lost begins at the end of its queues",
		file: "broker/internal/offsets/initial.go", is: "return max(o, bounds.Min)", becomes: "return max(o, bounds.Max)",
		pkg: simTests, test: "TestLostConsumerGroupsBeginAtTheRestore",
	},
	{
		name: "old-position-is-believed", what: "a send-back or the end of a transaction acts on the message that has a lost one's position",
		file: "broker/internal/msginfo/recovery.go", is: "if !s.PositionMayBeReused(m.PhysicalOffset) {", becomes: "if true {",
		pkg: simTests, test: "TestOldPositionsHitNoOtherMessage",
	},
	{
		name: "drain-is-not-told", what: "a drained member does not tell the leader that it is leaving",
		file: "raftlog/internal/wire/serve.go", is: "flags |= answerLeaving", becomes: "flags &^= answerLeaving",
		pkg: simTests, test: "TestOnlyAMinorityCanBeStopped",
	},
	{
		name: "drain-trusts-old-answers", what: "the leader counts a voter that has not said since the question that it stays",
		file: "raftlog/majority.go", is: "case acked.Before(since) || asked.Before(since):", becomes: "case acked.IsZero():",
		pkg: simTests, test: "TestOnlyAMinorityCanBeStopped",
	},
}
