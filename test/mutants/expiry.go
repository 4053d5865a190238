package main

// expiryMutants break retention per topic.
var expiryMutants = []mutant{
	{
		name: "expired-still-in-range", what: "a queue's range begins with messages that have expired",
		file: "broker/state/query_archive.go", is: "min(max(first, s.FirstOrdinal(k)), local.Max)", becomes: "min(first, local.Max)",
		pkg: "broker/state", test: "TestQueriesDoNotReturnExpiredMessages",
	},
	{
		name: "expiry-goes-back", what: "a late expireQueues lowers the first ordinal",
		file: "broker/state/expire.go", is: "if first > present {", becomes: "if first > 0 {",
		pkg: "broker/state", test: "TestFirstOrdinalOnlyRisesWithinTheQueue",
	},
	{
		name: "expiry-by-old-retention", what: "messages expire by a retention that was raised before the command was applied",
		file: "broker/state/expire.go", is: "case topicCounter != m.meta.topicVersion.Counter:", becomes: "case topicCounter < 0:",
		pkg: "broker/state", test: "TestExpiryDecidedBeforeAChangeOfRetentionHasNoEffect",
	},
	{
		name: "leased-message-expires", what: "a popped message expires before it is acknowledged",
		file: "broker/state/expire.go", is: "first = min(first, at)", becomes: "first = max(first, at)",
		pkg: "broker/state", test: "TestLeasedMessagesDoNotExpireAndExpiredOnesAreNotLeased",
	},
	{
		name: "expired-message-leased", what: "a pop that races with expiry leases a message that cannot be delivered again",
		file: "broker/state/apply_leases.go", is: " || m.leasesExpired(k, &p)", becomes: "",
		pkg: "broker/state", test: "TestLeasedMessagesDoNotExpireAndExpiredOnesAreNotLeased",
	},
	{
		name: "pending-message-expires", what: "a scheduled or half message expires while it is pending",
		file: "broker/state/expire.go", is: "if len(open) > 0 {", becomes: "if len(open) > 1 {",
		pkg: "broker/state", test: "TestPendingMessagesDoNotExpire",
	},
	{
		name: "expiry-early", what: "messages expire after half of their retention",
		file: "broker/internal/retention/expirer.go", is: "now-c.retention.Milliseconds()", becomes: "now-c.retention.Milliseconds()/2",
		pkg: "test/tier", test: "TestOnlyTheOldMessagesOfATopicExpire",
	},
	{
		name: "mistyped-retention-final", what: "a new topic's retention removes messages while it should still be possible to undo it",
		file: "broker/internal/retention/undo.go", is: "retention: u.Period, own: c.own, undoable: true, hide",
		becomes: "retention: present, own: c.own, undoable: true, hide",
		pkg:     "test/tier", test: "TestRetentionThatWasMistypedAtCreationCanBeRaised",
	},
	{
		name: "archived-timers-not-loaded", what: "a new leader overlooks the scheduled messages that are only in the archive",
		file: "broker/internal/schedule/timers.go", is: "offset.Range{Min: from, Max: t.loaded}", becomes: "offset.Range{Min: from, Max: from}",
		pkg: "test/tier", test: "TestFortyDayTimerHoldsNoLogAndIsDeliveredOnce",
	},
	{
		name: "miss-ends-timer", what: "a scheduled message that is not in the cache is taken for removed",
		file: "broker/internal/schedule/timers.go", is: "\t\tcase givenUp:\n", becomes: "\t\tcase givenUp || tier.IsMiss(err):\n",
		pkg: "test/tier", test: "TestTimersAreDeliveredThroughACacheThatHoldsNothing",
	},
	{
		name: "outage-ends-pending", what: "a scan passes over the pending messages that it cannot read during an outage",
		file: "broker/internal/ingest/pending_archive.go", is: "if tier.IsDamage(err) {", becomes: "if tier.IsReadFailure(err) {",
		pkg: "test/tier", test: "TestOutageAtTheDeliveryTime",
	},
	{
		name: "recall-overlooks-archive", what: "a recall does not find a scheduled message that is only in the archive",
		file: "broker/internal/ingest/scheduled.go", is: "p.matchAt(archived, unique, collect)", becomes: "p.matchAt(archived[:0], unique, collect)",
		pkg: "test/tier", test: "TestFortyDayTimerHoldsNoLogAndIsDeliveredOnce",
	},
	{
		name: "resumed-again-from-archive", what: "a transaction is resumed twice, because its first resumption has left the log",
		file: "broker/internal/ingest/pending.go", is: "err != nil || p.State.Archive() == nil {", becomes: "err != nil || p.State.Archive() != nil {",
		pkg: "test/tier", test: "TestArchivedTransactionIsResumedOnce",
	},
	{
		name: "old-reserve-time-activated", what: "an unrelated update puts the reserve.time of an earlier release into effect",
		file: "internal/topicattr/retention.go", is: "case hoursChanged && !retentionChanged:", becomes: "case (hoursChanged || hasHours) && !retentionChanged:",
		pkg: "internal/topicattr", test: "TestAlign",
	},
}
