package main

// popMutants are faults in the order and the progress of pop consumers.
var popMutants = []mutant{
	{
		name: "pop-filter-sleeps", what: "an ordered receive does not search again after it has skipped filtered messages",
		file: "broker/internal/pop/batch.go", is: "return len(part.candidates) > 0 && len(part.Passed) > 0", becomes: "return false",
		pkg: "broker", test: "TestPopSkipsALongRunOfFilteredMessages",
	},
	{
		name: "pop-redelivery-filled", what: "new messages join a redelivered one and overtake it",
		file: "broker/internal/pop/lanes.go", is: "case redelivers && status == state.Fresh:", becomes: "case redelivers && status == state.Done:",
		pkg: "broker", test: "TestNoNewMessageOvertakesAFailingOne",
	},
	{
		name: "pop-lanes-outdated", what: "messages that were popped without order are in no message group afterwards",
		file: "broker/internal/pop/batch.go", is: "q.lanes.outdated = true", becomes: "q.lanes.outdated = false",
		pkg: "broker", test: "TestMessagesInFlightWhenAGroupBecomesOrdered",
	},
	{
		name: "pop-holds-no-log", what: "retention removes a popped message",
		file: "broker/internal/lease/retention.go", is: "if position > 0 && (first == 0 || position < first) {", becomes: "if position < first {",
		pkg: "broker", test: "TestRetentionWaitsForAPoppedMessage",
	},
	{
		name: "pop-holds-full-disk", what: "a popped message keeps the disk full",
		file: "broker/internal/lease/retention.go", is: "diskShort || m.Self.DiskFull() ||", becomes: "diskShort && !m.Self.DiskFull() ||",
		pkg: "broker", test: "TestPoppedMessagesLeaveAFullDisk",
	},
	{
		name: "pop-during-removal", what: "a message is popped while retention removes it",
		file: "broker/internal/pop/queue.go", is: "h.scanner.removingBefore.Store(int64(end))", becomes: "h.scanner.removingBefore.Store(0)",
		pkg: "broker", test: "TestAPopAndTheRemovalOfItsMessageExcludeEachOther",
	},
	{
		name: "pop-retry-by-hash", what: "topics with equal hashes share their retried messages",
		file: "broker/internal/pop/retry_topic.go", is: "return known && topic != b.topic.Name", becomes: "return known && nameHash(topic) != b.retryLane",
		pkg: "broker", test: "TestRetriesOfTopicsWithEqualHashesAreToldApart",
	},
}
