package main

// bucketBackupMutants are faults of the continuous backup and of the restore from it.
var bucketBackupMutants = []mutant{
	{
		name: "backup-chains-owners", what: "chunks of all owners are listed as one history",
		file: "internal/tier/backup/chain.go", is: "chunksDir, h.dir(chunksDir))", becomes: "chunksDir, dirName(h.Archive, chunksDir))",
		pkg: "test/tier", test: "TestTwoRestoresAndAReturningCluster",
	},
	{
		name: "backup-ignores-fence", what: "a broker group that was fenced off goes on with its backup",
		file: "broker/internal/continuous/task.go", is: "return tier.CheckOwner(ctx, h.Store, h.Archive, h.Owner, t.deps.Node.Lineage())",
		becomes: "_ = tier.CheckOwner(ctx, h.Store, h.Archive, h.Owner, t.deps.Node.Lineage())\n\treturn nil",
		pkg:     "test/tier", test: "TestOwnerIsCheckedWithinARoundOfTheBackup",
	},
	{
		name: "backup-skips-failed-chunk", what: "the backup continues after a chunk that was not uploaded",
		file: "broker/internal/continuous/round.go", is: "if err == nil {\n\t\tw.uploaded =", becomes: "if c.Last > 0 {\n\t\tw.uploaded =",
		pkg: "test/tier", test: "TestRestoreBeforeTheFirstInterval",
	},
	{
		name: "manifest-before-chunks", what: "a manifest is written although no chunk has the entry that archived its interval",
		file: "broker/internal/continuous/round.go", is: "for w.uploaded < through {", becomes: "for w.deps.Log && w.uploaded < through {",
		pkg: "test/tier", test: "TestRestoreAfterFaultsAndLeaderChanges",
	},
	{
		name: "restore-hides-gap", what: "a restore silently ends at a missing chunk",
		file: "internal/restore/find.go", is: "case chain.Missing > 0:", becomes: "case false:",
		pkg: "test/tier", test: "TestRestoreNamesUnusableObjects",
	},
	{
		name: "restore-expects-old-log", what: "a restored broker group believes that it has the log before its snapshot",
		file: "internal/restore/restore.go", is: "state.AppendRetain(nil, snapshot)", becomes: "state.AppendRetain(nil, 0)",
		pkg: "test/tier", test: "TestRestoreOfAnOldGroupWhoseTierIsNew",
	},
	{
		name: "bucket-restore-reuses-offsets", what: "a broker group that is restored from the bucket does not renumber its queues",
		file: "raftlog/backupparts.go", is: "= keepOffsets, note", becomes: "= true, note",
		pkg: "test/tier", test: "TestTwoRestoresAndAReturningCluster",
	},
	{
		name: "restore-joins-other-term", what: "a restore continues its log with entries that followed another entry",
		file: "raftlog/backupparts.go", is: " || previous != r.last.Term", becomes: "",
		pkg: "raftlog", test: "TestRestoreFromParts",
	},
	{
		name: "rehearsal-takes-over", what: "the restore for a rehearsal claims the archive",
		file: "internal/restore/restore.go", is: "if !o.ReadOnly {", becomes: "if true {",
		pkg: "test/tier", test: "TestRehearsalWritesNothing",
	},
	{
		name: "prune-takes-needed-chunk", what: "pruning deletes the chunk after the oldest manifest that it keeps",
		file: "internal/tier/backup/prune.go", is: "l.chunk.Last <= keep", becomes: "l.chunk.First <= keep+1",
		pkg: "internal/tier/backup", test: "TestPrune",
	},
}
