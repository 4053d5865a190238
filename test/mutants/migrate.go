package main

const migratePackage = "cmd/internal/migrate"

// migrateMutants are faults with which raftmq migrate leaves messages behind.
var migrateMutants = []mutant{
	{
		name: "migrate-unknown-is-zero", what: "what a broker refuses to tell counts as 0",
		file: migratePackage + "/report.go", is: "r.Delayed = max(r.Delayed, 1)", becomes: "r.Delayed = max(r.Delayed, 0)",
		pkg: migratePackage, test: "TestWhatWaitsInRocketMQ",
	},
	{
		name: "migrate-trusts-timer-counters", what: "a timed message that is in none of RocketMQ's counters is left behind",
		file: migratePackage + "/waiting_timer.go", is: "max(0, notEnqueued); n > 0 {", becomes: "max(0, notEnqueued); n >= 0 {",
		pkg: migratePackage, test: "TestWhatWaitsInRocketMQ",
	},
	{
		name: "migrate-forgets-transactions", what: "open transactions are left behind",
		file: migratePackage + "/waiting.go", is: "kindOpen: s.openTransactions, ", becomes: "",
		pkg: migratePackage, test: "TestWhatWaitsInRocketMQ",
	},
	{
		name: "migrate-forgets-brokers", what: "a broker that is no longer registered is taken for empty",
		file: migratePackage + "/sources.go", is: "if !registered && ", becomes: "if !registered && name == \"\" && ",
		pkg: migratePackage, test: "TestABrokerThatFailsLaterWithholdsTheSign",
	},
	{
		name: "migrate-stale-end", what: "messages that a stuck copy has not seen are not counted as left",
		file: migratePackage + "/measure.go", is: "q.end = end", becomes: "q.end = min(q.end, end)",
		pkg: migratePackage, test: "TestLeftIsMeasuredAnew",
	},
	{
		name: "migrate-starts-at-the-end", what: "groups skip what was sent to the new cluster before the copy began",
		file: migratePackage + "/place.go", is: "oldest, err := l.m.to.MinOffset(ctx, l.to)", becomes: "oldest, err := l.m.to.MaxOffset(ctx, l.to)",
		pkg: migratePackage, test: "TestOffsets/EarlyMessages",
	},
	{
		name: "migrate-ignores-resets", what: "an offset that goes back in the old cluster stays where it was in the new one",
		file: migratePackage + "/reset.go", is: "if r.to == at {", becomes: "if r.to <= at {",
		pkg: migratePackage, test: "TestOffsets/ResetAmongTheCopies",
	},
	{
		name: "migrate-never-copies-again", what: "a group that is reset to before the first copy skips the messages in between",
		file: migratePackage + "/reset.go", is: "if read < p.floor && ", becomes: "if read < 0 && ",
		pkg: migratePackage, test: "TestOffsets/ResetWithholdsTheSign",
	},
}
