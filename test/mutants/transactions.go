package main

// transactionMutants are faults of transactions.
var transactionMutants = []mutant{
	{
		name: "committed-twice", what: "the end of a transaction does not look whether it has ended",
		file: "broker/state/waiting.go", is: "if _, open := l.status(p.from); !open {", becomes: "if _, open := l.status(p.from); !open && false {",
		pkg: "broker/state", test: "TestStateAgainstModel",
	},
	{
		name: "committed-apart", what: "the message of a transaction is stored whether it has ended or not",
		file: "broker/state/waiting.go", is: "\t\tspan = 1\n", becomes: "\t\tspan = 0\n",
		pkg: "broker/state", test: "TestStateAgainstModel",
	},
	{
		name: "timed-forgotten", what: "a new leader delivers only timed messages that came in its reign",
		file: "broker/internal/schedule/timers.go", is: "t.byWall, t.loaded = nil, 0\n", becomes: "t.byWall, t.loaded = nil, 1<<20\n",
		pkg: "broker", test: "TestTimedMessagesAcrossFailOvers",
	},
	{
		name: "clock-ahead", what: "a wall clock that is ahead delivers timed messages before their time",
		file: "broker/internal/clock/timeline.go", is: "remaining > TimelineSlack.Milliseconds() {", becomes: "remaining > 1<<60 {",
		pkg: "broker", test: "TestMessagesThatWaitAndAClockThatIsAhead",
	},
	{
		name: "never-asked", what: "nobody asks about a transaction that its producer does not end",
		file: "broker/internal/txn/check.go", is: "u.TagsCode > now &&", becomes: "u.TagsCode > now-now &&",
		pkg: simTests, test: "TestHistories",
	},
	{
		name: "asked-once", what: "all checks of a transaction count as the first, which is made once",
		file: "broker/internal/txn/check.go", is: "q.at, q.number), append", becomes: "q.at, 1), append",
		pkg: "broker", test: "TestTransactionsThatNobodyEnds",
	},
	{
		name: "open-removed", what: "retention removes messages of open transactions",
		file: "broker/state/pending.go", is: "oldest = u.Position; return false", becomes: "return false",
		pkg: "broker", test: "TestTheLogIsKeptForOpenTransactions",
	},
}
