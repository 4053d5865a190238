package main

// liteMutants are faults in the delivery of lite topics.
var liteMutants = []mutant{
	{
		name: "lite-ack-unnoticed", what: "an acknowledgement does not make its lite topic ready again",
		file: "broker/internal/lite/index.go", is: "			ix.groups[c.Group].changed(c.Queue)\n", becomes: "",
		pkg: "test/light", test: "TestLiteTopicIsDeliveredInOrderFromItsBeginning",
	},
	{
		name: "lite-evicted-receives", what: "a client that is evicted during its pop gets the messages",
		file: "broker/internal/lite/batch.go", is: "case p.group.receives(p.session, one.liteTopic):", becomes: "case one.liteTopic != \"\":",
		pkg: "test/light", test: "TestLiteClientThatIsEvictedDuringItsPopGetsNothing",
	},
	{
		name: "lite-sync-takes-back", what: "the full sync of an evicted client takes the lite topic back",
		file: "broker/internal/lite/handle_subscribe.go", is: "TakeOver:  s.Action == protocol.LitePartialAdd,", becomes: "TakeOver: s.adds(),",
		pkg: "test/light", test: "TestEvictedLiteClientGetsTheNoticeAndNothingMore",
	},
	{
		name: "lite-two-holders", what: "the previous holder can renew the messages behind a redelivered one",
		file: "broker/internal/lite/batch.go", is: "len(one.behind) > 0", becomes: "false",
		pkg: "test/light", test: "TestFailingLiteMessageComesAloneAndBecomesADeadLetter",
	},
	{
		name: "lite-leases-forgotten", what: "a new leader does not count the messages that the clients of a wildcard group hold",
		file: "broker/internal/lite/index.go", is: "(len(p.Consumer.Leases) == 0 || g.inspect(name))", becomes: "len(p.Consumer.Leases) == 0",
		pkg: "test/light", test: "TestLiteClientPrefetchesAtMostAHundredMessagesAcrossAFailOver",
	},
	{
		name: "lite-unfair", what: "one lite topic fills a batch although others are ready",
		file: "broker/internal/lite/batch.go", is: "(room-b.count+others)/(1+others)", becomes: "room - b.count + 0*others",
		pkg: "test/light", test: "TestLiteTopicsShareABatchAndTakeTurns",
	},
	{
		name: "lite-lease-short", what: "the lease of a lite message ends after a tenth of its time",
		file: "broker/internal/lease/lease.go", is: "time.Duration(invisibleMillis+1)", becomes: "time.Duration(invisibleMillis/10+1)",
		pkg: "test/light", test: "TestLiteHistories",
	},
	{
		name: "lite-index-outlives-group", what: "a consumer group that is deleted and created again does not get the lite topics that it had read",
		file: "broker/internal/lite/group.go", is: "g.config == b.group", becomes: "b.Wildcard == (g.shared != nil)",
		pkg: "test/light", test: "TestLiteGroupThatIsCreatedAgainStartsAnew",
	},
}
