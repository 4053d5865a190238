package main

// stallMutants let an archived message that cannot be read hold up or falsify the reads of others.
var stallMutants = []mutant{
	{
		name: "damage-ends-wait", what: "a lost index fails the reads of other intervals whose search passes it",
		file: "internal/tier/reader.go", is: "err == nil || IsDamage(err) {", becomes: "err == nil {",
		pkg: "test/tier", test: "TestLostIndexDoesNotHideTheOtherIntervals",
	},
	{
		name: "key-search-with-holes", what: "during an outage, a query by key returns older messages as the newest",
		file: "broker/state/query_archive.go", is: "if tier.IsDamage(failure) {", becomes: "if !tier.IsMiss(failure) {",
		pkg: "test/tier", test: "TestOutageDoesNotMakeOlderMessagesPassForTheNewest",
	},
	{
		name: "redelivery-stalls-queue", what: "a redelivery that the object store does not deliver holds up the new messages of its queue",
		file: "broker/internal/pop/scan.go", is: "return errors.Join(err, sc.addFresh(b, q, floor, end))", becomes: "return err",
		pkg: "test/tier", test: "TestUnreadableRedeliveryDoesNotStallNewMessages",
	},
	{
		name: "follower-stays-at-gap", what: "a follower never lets its client pass messages that were given up",
		file: "broker/internal/pull/read_pull.go", is: "b.res.status = statusGivenUp", becomes: "b.res.status = statusRemoving",
		pkg: "test/tier", test: "TestFollowerPassesOverMessagesThatWereGivenUp",
	},
}

var shortTierHistories = []string{"-test.short", "-test.failfast", "-histories", "20"}

// tierHistoryMutants show that the random histories of the second tier notice what they are meant to.
var tierHistoryMutants = []mutant{
	{
		name: "pop-skips-unfetched", what: "a pop passes over an archived message that is not in the cache",
		file: "broker/internal/pop/scan.go", is: "if errors.Is(err, commitlog.ErrNotFound) {",
		becomes: "if errors.Is(err, commitlog.ErrNotFound) || tier.IsReadFailure(err) {",
		pkg:     "test/tier", test: "TestHistories", args: shortTierHistories,
	},
	{
		name: "pull-skips-unfetched", what: "a filtered pull passes over an archived message that is not in the cache",
		file: "broker/internal/pull/read_pull.go", is: "// the client may pass the messages that did not match", becomes: "\n\t\tb.res.next++",
		pkg: "test/tier", test: "TestHistories", args: shortTierHistories,
	},
	{
		name: "archive-expires-early", what: "all archived messages of a queue expire once one round is due",
		file: "broker/internal/backlog/age.go", is: "archive.Intervals[old].GroupTime <= cutoff", becomes: "cutoff >= 0",
		pkg: "test/tier", test: "TestHistories", args: shortTierHistories,
	},
	{
		name: "key-search-takes-miss-for-end", what: "a query by key returns the messages in the log as if there were no older ones",
		file: "broker/internal/admin/handle_view.go", is: "failure != nil || f.left == 0 {", becomes: "failure != nil || len(f.body) > 0 {",
		pkg: "test/tier", test: "TestHistories", args: shortTierHistories,
	},
}
