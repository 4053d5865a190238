package main

const archiveTests = "test/tier"

// archiveMutants break the invariants of broker/internal/archive.
var archiveMutants = []mutant{
	{
		name: "unarchived-log-is-removed", what: "a retain that was decided before the tier came on removes log that is not archived",
		file: "broker/state/archive.go", is: "return a != nil && boundary > a.Boundary", becomes: "return a != nil && false",
		pkg: "broker/state", test: "TestArchiveHasNoGapsAndHoldsTheLog",
	},
	{
		name: "record-before-its-objects", what: "an interval counts as archived although a write has failed",
		file: "broker/internal/archive/upload.go", is: "\tstore.puts.Wait()\n\treturn in,", becomes: "\treturn in,",
		pkg: archiveTests, test: "TestLostResponsesAndErrorsOnlyDelayTheArchive",
	},
	{
		name: "live-class-is-dropped", what: "objects are deleted although the last of their messages have not expired",
		file: "broker/internal/archive/cleanup.go", is: "c.State.FirstOrdinal(w.queue) < w.next", becomes: "c.State.FirstOrdinal(w.queue) < w.next-2",
		pkg: archiveTests, test: "TestClassIsDeletedAfterItsLastTopicAndTheDelay",
	},
	{
		name: "dropped-class-is-deleted-at-once", what: "objects are deleted under a reader or a restore",
		file: "broker/internal/archive/cleanup.go", is: "due := c.GroupTime() - c.DeleteDelay.Milliseconds()", becomes: "due := c.GroupTime()",
		pkg: archiveTests, test: "TestClassIsDeletedAfterItsLastTopicAndTheDelay",
	},
	{
		name: "running-upload-is-swept", what: "the objects of an upload in progress are deleted as orphans",
		file: "broker/internal/archive/sweep.go", is: "u.Term < uint64(c.term)", becomes: "u.Term <= uint64(c.term)",
		pkg: archiveTests, test: "TestSweepDeletesOnlyWhatCannotBeCommitted",
	},
	{
		name: "deposed-leader-archives", what: "a record is committed after a later leader may have deleted its objects",
		file: "broker/state/archive_commands.go", is: "term == e.Term && ", becomes: "",
		pkg: "broker/state", test: "TestArchiveHasNoGapsAndHoldsTheLog",
	},
	{
		name: "archive-with-a-gap", what: "an interval is accepted although the one before it is not archived",
		file: "broker/state/archive_commands.go", is: "iv.After == a.Boundary && iv.Start == a.End && ", becomes: "",
		pkg: "broker/state", test: "TestArchiveHasNoGapsAndHoldsTheLog",
	},
	{
		name: "upload-omits-a-message", what: "the first message of each queue in an interval is not archived",
		file: "broker/state/query_archive.go", is: "min(max(r.Min, s.FirstOrdinal(k)), r.Max)", becomes: "min(max(r.Min+1, s.FirstOrdinal(k)), r.Max)",
		pkg: archiveTests, test: "TestMessagesAreArchivedWithoutBeingAskedAndIdleTimeAddsNone",
	},
	{
		name: "later-owner-is-ignored", what: "the old members delete what a restored broker group needs",
		file: "internal/tier/owners.go", is: "store.Get(ctx, a.OwnerName(owner+1), 0,", becomes: "store.Get(ctx, a.OwnerName(0), 0,",
		pkg: archiveTests, test: "TestOlderHistoryNeitherWritesNorDeletes",
	},
	{
		name: "owner-is-checked-once-a-round", what: "a round of deletions goes on after the broker group was fenced",
		file: "broker/internal/archive/cleanup.go", is: "err != nil {\n\t\treturn err\n\t}\n\treturn c.Store.Delete(",
		becomes: "err != nil && false {\n\t\treturn err\n\t}\n\treturn c.Store.Delete(",
		pkg:     archiveTests, test: "TestOwnerIsCheckedBeforeEachDeletion",
	},
	{
		name: "read-only-group-claims", what: "a rehearsal of a restore fences the running cluster",
		file: "broker/internal/archive/upload.go", is: "\tcase archive.ReadOnly:\n\t\treturn false, nil\n", becomes: "",
		pkg: archiveTests, test: "TestReadOnlyGroupOnlyReads",
	},
	{
		name: "earlier-owner-is-swept-at-once", what: "a restore deletes what the old members archived after the backup",
		file: "broker/internal/archive/sweep.go", is: "u.Owner < archive.Owner && earlierExpired", becomes: "u.Owner < archive.Owner && (earlierExpired || true)",
		pkg: archiveTests, test: "TestRestoreOfAnOldBackup",
	},
	{
		name: "old-disks-own-the-archive", what: "a copy of the disks deletes what the original has archived since",
		file: "broker/internal/archive/sweep.go", is: "case newest <= archive.Boundary:", becomes: "case true:",
		pkg: archiveTests, test: "TestCopyOfTheDisksDeletesNothing",
	},
	{
		name: "short-log-is-archived", what: "a leader archives an interval of which it lacks the messages",
		file: "broker/internal/archive/upload.go", is: "s.FirstIndex > max(at, 1) &&", becomes: "false &&",
		pkg: archiveTests, test: "TestLeaderWithAShorterLogArchivesNothing",
	},
}
