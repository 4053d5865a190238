package main

// grpcMutants are faults in what the consumers of RocketMQ 5 are promised.
var grpcMutants = []mutant{
	{
		name: "grpc-late-start", what: "a new simple consumer starts at its first receive, not at its first heartbeat",
		file: "broker/internal/offsets/starting_point.go", is: ` && c.ConsumeFromWhere != "CONSUME_FROM_MAX_OFFSET"`, becomes: "",
		pkg: "proxy", test: "TestAConsumerGetsWhatCameAfterItSubscribed",
	},
	{
		name: "grpc-lost-answer-renewed", what: "messages that never arrived are renewed for hours",
		file: "proxy/internal/session/connection.go", is: "closed.Store(true)", becomes: "closed.Store(false)",
		pkg: "proxy", test: "TestAMessageWhoseAnswerWasLostComesSoon",
	},
	{
		name: "grpc-stop-gives-back", what: "a member that stops gives the messages of living consumers to others",
		file: "proxy/internal/session/session.go", is: "\t\ts.Consumer.Abandon()\n", becomes: "",
		pkg: "proxy", test: "TestAPushConsumerKeepsItsMessagesThroughAnotherMember",
	},
	{
		name: "grpc-moved-is-gone", what: "a consumer that moved to another member is taken for dead",
		file: "proxy/internal/session/liveness.go", is: "slices.Contains(list.ConsumerIDList, l.session.ID)", becomes: `slices.Contains(list.ConsumerIDList, "")`,
		pkg: "proxy", test: "TestAPushConsumerKeepsItsMessagesThroughAnotherMember",
	},
	{
		name: "grpc-abandoned-pop", what: "a pop that its proxy has given up takes messages",
		file: "broker/internal/lease/latest_pops.go", is: "return true, nil", becomes: "return false, nil",
		pkg: "broker", test: "TestAPopThatArrivesAfterALaterOneTakesNoMessage",
	},
	{
		name: "grpc-first-copy", what: "the first copy of a pop that is forwarded again takes messages",
		file: "broker/internal/lease/latest_pops.go", is: "return p.timeLeft > other.timeLeft", becomes: "return false",
		pkg: "proxy", test: "TestAPopThatIsForwardedAgainSupersedesItsFirstCopy",
	},
	{
		name: "grpc-late-pop", what: "a pop that has waited in a partition frees the messages of its repetition",
		file: "proxy/internal/consume/repetition.go", is: "return wanted.Err()", becomes: "return nil",
		pkg: "proxy", test: "TestAPopThatWaitsInACutFreesNoMessageOfALaterReceive",
	},
	{
		name: "grpc-free-limit", what: "a pop that arrives after the client's deadline frees the messages of its repetition",
		file: "proxy/internal/consume/repetition.go", is: "r.answerBy.UnixMilli()", becomes: "r.answerBy.UnixMilli()+60_000",
		pkg: "proxy", test: "TestALatePopFreesNoMessageOfARepetitionAtAnotherProxy",
	},
	{
		name: "grpc-late-lite-copy", what: "a late copy of a lite pop frees the messages that a later one has got",
		file: "broker/internal/lite/handle_pop.go", is: "if isSuperseded {", becomes: "if isSuperseded && false {",
		pkg: "test/light", test: "TestLateCopyOfALitePopFreesNothing",
	},
	{
		name: "grpc-abandoned-leases", what: "a pop that is given up during its commit keeps its leases",
		file: "broker/internal/lease/latest_pops.go", is: "return isKnown && pop.isBefore", becomes: "return !isKnown && pop.isBefore",
		pkg: "broker", test: "TestAPopThatIsSupersededWhileItsLeasesAreCommitted",
	},
	{
		name: "grpc-stop-names-no-attempt", what: "a proxy that stops during a commit leaves the leases",
		file: "proxy/internal/consume/supersede.go", is: "FieldAttemptID, r.header.AttemptID", becomes: `FieldAttemptID, ""`,
		pkg: "proxy", test: "TestAProxyThatStopsDuringTheCommitOfLeasesLeavesNone",
	},
	{
		name: "grpc-no-window", what: "one push consumer takes a whole backlog",
		file: "proxy/internal/consume/window.go", is: "return listeners + finished", becomes: "return finishedMax",
		pkg: "proxy", test: "TestNoJobWaitsLongBesideAnIdleListener",
	},
	{
		name: "grpc-message-group-side-by-side", what: "a push consumer gets several messages of one message group at once",
		file: "proxy/internal/consume/receive_request.go", is: "OnePerMessageGroup: req.AutoRenew,", becomes: "OnePerMessageGroup: false,",
		pkg: "proxy", test: "TestAnOrderedMessageKeepsItsDelaysAndThenBecomesADeadLetterAtOnce",
	},
	{
		name: "grpc-suspects-together", what: "the messages beside one that kills its consumers become dead letters too",
		file: "proxy/internal/consume/receive_take.go", is: "all[i].suspect = true", becomes: "all[i].suspect = false",
		pkg: "proxy", test: "TestOnlyTheMessageThatKillsItsConsumersBecomesADeadLetter",
	},
	{
		name: "grpc-tags-by-hash", what: "only the hashes of tags are compared",
		file: "broker/internal/selector/selector.go", is: "if s.all && s.Expression == nil {", becomes: "if s.Expression == nil { // by hash",
		pkg: "proxy", test: "TestTagsWithEqualHashesAreToldApart",
	},
	{
		name: "grpc-change-once", what: "a repeated change of a lease is refused",
		file: "proxy/internal/consume/leases.go", is: "h.NextPopTime = k.nextPopTime(l)", becomes: "h.NextPopTime = 0",
		pkg: "proxy", test: "TestAChangeCanBeRepeated",
	},
	{
		name: "grpc-one-broker-group", what: "a simple consumer waits in one broker group while another has messages",
		file: "proxy/internal/consume/receive_request.go", is: "r.others = names[1:]", becomes: "r.others = nil",
		pkg: "proxy", test: "TestASimpleConsumerIsServedFromEveryBrokerGroup",
	},
	{
		name: "grpc-oversize-uncounted", what: "a message that its client cannot read never becomes a dead letter",
		file: "proxy/internal/consume/leases.go", is: "k.endLeases(leases, leaseChange{keeps: true})", becomes: "k.giveBack(leases)",
		pkg: "proxy", test: "TestAMessageThatAClientCannotReadBlocksNoOther",
	},
	{
		name: "grpc-route-forgotten", what: "a route is forgotten while the NameServer has lost its broker group",
		file: "proxy/internal/brokers/router.go", is: " && rt.wasDeleted(ctx, topic)", becomes: "",
		pkg: "proxy", test: "TestARouteOutlastsANameServerThatLosesTheBrokerGroup",
	},
}
