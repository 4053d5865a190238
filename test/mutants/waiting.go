package main

// waitingMutants are faults in the progress and the cancellation of messages that wait.
var waitingMutants = []mutant{
	{
		name: "check-counted-unsent", what: "a transaction check counts although the connection refused it",
		file: "broker/internal/clients/transaction_check.go", is: "done(to.Oneway(check) == nil)", becomes: "done(to.Oneway(check) == nil || true)",
		pkg: "broker", test: "TestACheckThatAFullConnectionRefusesDoesNotCount",
	},
	{
		name: "check-dropped-by-proxy", what: "the proxy confirms a transaction check for which its queue had no room",
		file: "proxy/internal/session/transaction_check.go", is: "check.done(false)", becomes: "check.done(true)",
		pkg: "proxy", test: "TestAProducerHearsEveryCheckThatCounts",
	},
	{
		name: "check-one-producer", what: "all checks of a transaction go to one producer",
		file: "broker/internal/txn/attempts.go", is: "byClient[turn%len(byClient)]", becomes: "byClient[0]",
		pkg: "broker", test: "TestEachTransactionIsAskedOfEachProducer",
	},
	{
		name: "no-headroom", what: "sends take the disk space that copies of waiting messages need",
		file: "broker/internal/ingest/headroom.go", is: "if copiesAreDue || takesRoomOfCopies {", becomes: "if false && (copiesAreDue || takesRoomOfCopies) {",
		pkg: "test/tier", test: "TestPendingMessagesLeaveADiskThatABurstHasFilled",
	},
	{
		name: "long-interval-of-pending", what: "a burst of delayed messages makes an interval that a full disk has no room to empty",
		file: "broker/internal/ingest/interval.go", is: "msginfo.IsStagingTopic(r.Topic.Name)", becomes: "msginfo.IsStagingTopic(\"\")",
		pkg: "test/tier", test: "TestPendingMessagesLeaveADiskThatABurstHasFilled",
	},
	{
		name: "first-burst-unmetered", what: "the first burst of delayed messages takes the room for its own copies",
		file: "broker/internal/ingest/headroom.go", is: "c.HasPending || mayNeedCopy", becomes: "c.HasPending || false",
		pkg: "test/tier", test: "TestPendingMessagesLeaveADiskThatABurstHasFilled",
	},
	{
		name: "later-burst-unmetered", what: "a burst takes the room for the copies of delayed messages that are stored already",
		file: "broker/internal/retention/front.go", is: "return oldest > 0, err", becomes: "return oldest < 0, err",
		pkg: "test/tier", test: "TestBurstOfOrdinaryMessagesLeavesRoomForDelayedOnes",
	},
	{
		name: "blocked-level-stays", what: "a delay level whose first messages were carried forward keeps a disk full",
		file: "broker/internal/retention/pending.go", is: "append(queues, q), true", becomes: "append(queues, q), false",
		pkg: "test/fulldisk", test: "TestADelayLevelThatWasCarriedInPartLeavesAFullDisk",
	},
	{
		name: "front-grows-for-free", what: "messages that become part of the front of the log leave no room for their copies",
		file: "broker/internal/retention/front.go", is: "- uncounted) / 2", becomes: "- uncounted) * 2",
		pkg: "test/tier", test: "TestPendingMessagesLeaveADiskThatABurstHasFilled",
	},
	{
		name: "new-leader-unmetered", what: "a new leader stores messages before it has checked the disk",
		file: "broker/internal/retention/cleaner.go", is: "_, _ = t.view() //", becomes: "//",
		pkg: "test/tier", test: "TestPendingMessagesLeaveADiskThatABurstHasFilled",
	},
	{
		name: "copies-without-overhead", what: "no room is left for the commands and index entries of copies",
		file: "broker/internal/ingest/headroom.go", is: "const MessageOverhead = 128", becomes: "const MessageOverhead = 0",
		pkg: "test/tier", test: "TestSmallPendingMessagesLeaveAFullDisk",
	},
	{
		name: "removal-frees-nothing", what: "retention removes more of a full disk than is missing",
		file: "broker/internal/retention/cleaner.go", is: "v.disks[i].free += size", becomes: "v.disks[i].free += 0",
		pkg: "test/tier", test: "TestFullDiskWithShortIntervalsIsFreedAtOnce",
	},
	{
		name: "short-intervals-with-tier", what: "delayed messages multiply the uploads to the tier",
		file: "broker/internal/retention/front.go", is: "st.Archive() != nil &&", becomes: "false &&",
		pkg: "test/tier", test: "TestDelayedMessagesMakeNoSnapshotPointsWithATier",
	},
	{
		name: "copies-unmetered", what: "a burst of copies fills the disk between two checks",
		file: "broker/internal/ingest/headroom.go", is: "h.check.SpareBytes -= int64(size)", becomes: "h.check.SpareBytes -= 0",
		pkg: "broker/internal/ingest", test: "TestBurstOfCopiesBetweenTwoChecksDoesNotFillTheDisk",
	},
	{
		name: "shortage-removed-again", what: "retention removes the shortage again before the disk shows the first removal",
		file: "raftlog/diskspace/account.go", is: "r.Freeing += l.Removable", becomes: "r.Freeing += 0",
		pkg: "raftlog/diskspace", test: "TestRemovedLogCountsUntilItIsFree",
	},
	{
		name: "headroom-taken", what: "copies of later messages take the room of those in the front of the log",
		file: "broker/internal/ingest/headroom.go", is: "/4*3) - h.check.Front.PendingBytes", becomes: "/4*3)",
		pkg: "broker/internal/ingest", test: "TestWhatWaitsLeavesTheReserveOfAFullDisk",
	},
	{
		name: "recall-any-time", what: "a recall takes messages with the same id and another delivery time",
		file: "broker/internal/schedule/handle_recall.go", is: "return c.Due == due }", becomes: "return true }",
		pkg: "broker", test: "TestARecallTakesTheMessagesOfItsHandle",
	},
	{
		name: "cancel-other-topic", what: "a message cancels timed messages of another topic",
		file: "broker/internal/ingest/scheduled.go", is: "if msginfo.OwningTopic(m) == topic {", becomes: "if msginfo.OwningTopic(m) != \"\" {",
		pkg: "broker", test: "TestAMessageCancelsATimedMessageOfItsTopic",
	},
	{
		name: "lite-topic-ignored", what: "a message for a lite topic is stored as an ordinary one",
		file: "broker/internal/ingest/properties.go", is: "message.PropertyLiteTopic, ", becomes: "",
		pkg: "broker", test: "TestInstructionsPage",
	},
	{
		name: "read-for-each-key", what: "a search by id reads a scheduled message once for each key that repeats its id",
		file: "broker/internal/ingest/pending.go", is: "if i > 0 && position == positions[i-1] {", becomes: "if i < 0 {",
		pkg: "broker", test: "TestASearchByIDReadsAMessageOnce",
	},
	{
		name: "check-no-window", what: "checks that a proxy does not confirm block the stream to its member",
		file: "broker/internal/txn/window.go", is: "if w.bytes[id] >= w.limit {", becomes: "if false {",
		pkg: "broker", test: "TestAStalledProxyHoldsUpNoOtherProducerOfItsMember",
	},
}
