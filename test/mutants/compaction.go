package main

// compactionMutants break compacted topics.
var compactionMutants = []mutant{
	{
		name: "retain-drops-survivors", what: "Apply removes log that a compacted topic needs",
		file: "broker/state/apply_control.go", is: "if survivorsOf(m).Needs(m.boundaries[at].End) {", becomes: "if survivorsOf(m).Needs(0) {",
		pkg: "test/tier", test: "TestApplyRefusesToRemoveWhatCompactionNeeds",
	},
	{
		name: "expiry-passes-horizon", what: "messages of a compacted topic expire before their survivors are copied",
		file: "broker/state/expire.go", is: "first = min(first, horizon)", becomes: "first = max(first, horizon)",
		pkg: "test/tier", test: "TestApplyRefusesToRemoveWhatCompactionNeeds",
	},
	{
		name: "survivor-not-leased", what: "a survivor counts as expired, so it cannot be popped",
		file: "broker/state/expire.go", is: "isCompacted { // its survivors", becomes: "isCompacted && first < 0 { // its survivors",
		pkg: "test/tier", test: "TestRetentionOfACompactedTopicLeavesTheLastValues",
	},
	{
		name: "snapshot-not-rebuilt", what: "the log before a snapshot that no member has is never deleted",
		file: "raftlog/imagerepair.go", is: "r.rebuilder != nil {", becomes: "r.rebuilder != nil && index == 0 {",
		pkg: "test/fulldisk", test: "TestRetentionPassesSnapshotsThatNoMemberHas",
	},
	{
		name: "log-kept-without-snapshot", what: "a full follower that has no snapshot never deletes its log",
		file: "raftlog/imagewaiver.go", is: "if index != w.space.missedCut() {", becomes: "if index > 0 {",
		pkg: "test/fulldisk", test: "TestAFollowerWithoutSnapshotsFreesItsDisk",
	},
	{
		name: "last-log-deleted", what: "a full member deletes its log although only a minority has the snapshot",
		file: "raftlog/imagewaiver.go", is: "if voters-len(holders) >= majority {", becomes: "if voters-len(holders) > majority {",
		pkg: "test/fulldisk", test: "TestAFollowerKeepsALogThatItsGroupMayNeed",
	},
	{
		name: "sends-take-room-of-copies", what: "sends between two checks of the disk leave no room for the copies of survivors",
		file: "broker/internal/ingest/headroom.go", is: "c.FreeKnown && c.HasPending", becomes: "false && c.HasPending",
		pkg: "broker/internal/ingest", test: "TestOnlyARefusalThatTheNextCheckMayLiftIsProvisional",
	},
	{
		name: "burst-takes-room-of-copies", what: "a burst of sends takes the room for the copies of messages whose size has not been counted",
		file: "broker/internal/retention/front.go", is: "case !isTight:", becomes: "case !isTight || true:",
		pkg: "test/tier", test: "TestPendingMessagesLeaveADiskThatABurstHasFilled",
	},
	{
		name: "long-interval-of-survivors", what: "a burst of sends to a compacted topic makes an interval that a full disk has no room to empty",
		file: "broker/internal/ingest/interval.go", is: "r.Topic.Compacted() || ", becomes: "",
		pkg: "test/tier", test: "TestCopiesOfSurvivorsMakeNoLongInterval",
	},
	{
		name: "long-interval-of-copies", what: "copies of survivors make an interval that a full disk has no room to empty",
		file: "broker/internal/ingest/interval.go", is: "return r.Msg.PhysicalOffset > 0", becomes: "return false",
		pkg: "test/tier", test: "TestCopiesOfSurvivorsMakeNoLongInterval",
	},
	{
		name: "one-interval-per-second", what: "retention removes fewer intervals than are written",
		file: "broker/internal/retention/cleaner.go", is: "removed < roundBytes", becomes: "removed == 0",
		pkg: "test/tier", test: "TestRetentionKeepsUpWithManyIntervalsPerSecond",
	},
	{
		name: "full-disk-keeps-topic", what: "the topic that has filled the disk cannot be deleted",
		file: "broker/internal/admin/handle_topic.go", is: "ProposeReserved(state.AppendDeleteTopic", becomes: "Propose(state.AppendDeleteTopic",
		pkg: "test/tier", test: "TestDeletingATopicFreesAFullDisk",
	},
	{
		name: "moved-survivor-skipped", what: "a reader passes over a survivor that has moved since it read the unit",
		file: "broker/state/compaction.go", is: "return survivor.Unit(), nil", becomes: "return survivor.Unit(), gone",
		pkg: "test/tier", test: "TestSurvivorThatMovesAfterItsUnitWasReadIsStillFound",
	},
	{
		name: "hole-while-catching-up", what: "a member that has installed a snapshot takes survivors that it does not know yet for a hole",
		file: "broker/state/compaction.go", is: "if horizon < end {", becomes: "if horizon < 0 {",
		pkg: "broker/state", test: "TestMemberWithASnapshotShowsNoHoleBeforeItKnowsTheSurvivors",
	},
	{
		name: "survivor-replaced-by-hash", what: "a key replaces another that has the same hash",
		file: "broker/internal/compaction/window.go", is: "w.last[compacted.Key(message.StoredProperties(old.Stored))]; ok {",
		becomes: "w.ordinals.Min, old.Stored != nil; ok {",
		pkg:     "test/tier", test: "TestCompactionKeepsTheLastValuesAcrossFailOverAndReplacement",
	},
	{
		name: "old-survivor-stays", what: "a key has two survivors, so its old value outlives its tombstone",
		file: "broker/internal/compaction/window.go", is: "w.replaces[ordinal] = s.Ordinal", becomes: "w.replaces[ordinal] = -1",
		pkg: "test/tier", test: "TestTombstoneDeletesItsKeyAndGoesADayAfterRetention",
	},
	{
		name: "tombstone-goes-early", what: "a tombstone is dropped before slow consumers have read it",
		file: "broker/internal/compaction/compactor.go", is: "now-moved.AgesSince >= TombstoneLife.Milliseconds()", becomes: "now >= moved.AgesSince",
		pkg: "test/tier", test: "TestTombstoneDeletesItsKeyAndGoesADayAfterRetention",
	},
	{
		name: "survivors-copied-for-ever", what: "survivors beyond the size limit are copied again and again",
		file: "broker/internal/retention/copies.go", is: "most := int64(v.next-v.first) / copyFactor", becomes: "most := int64(v.next - v.first)",
		pkg: "test/tier", test: "TestSurvivorsBeyondTheSizeLimitAreNotCopiedForEver",
	},
	{
		name: "backup-without-survivors", what: "the restore point lies after log that compaction needs",
		file: "broker/internal/continuous/round.go", is: " || survivors.Needs(b.End)", becomes: "",
		pkg: "test/tier", test: "TestSurvivorsAreRestoredFromTheBucket",
	},
}
