package main

// brokerMutants are faults of the broker.
var brokerMutants = []mutant{
	{
		name: "ack-on-deposed-leader", what: "a send whose outcome is unknown is answered with success",
		file: "broker/internal/produce/handle_send.go", is: "\tif o.Err != nil {\n\t\tp.sender.Gate.RetryOrFail(",
		becomes: "\tif o.Err != nil {\n\t\tif code, _ := rpc.ReplyOf(o.Err); code == protocol.SystemError {\n\t\t\to.Err, o.Results = nil, make([]raftlog.Result, p.count)\n\t\t}\n\t}\n\tif o.Err != nil {\n\t\tp.sender.Gate.RetryOrFail(",
		pkg:     simTests, test: "TestInterleaving04",
	},
	{
		name: "released-early", what: "delayed messages are released before they are due",
		file: "broker/internal/schedule/delay.go", is: "units[due].TagsCode <= now {\n\t\tdue++\n\t}\n\twait := units[0].TagsCode - now\n\tif due == 0 {",
		becomes: "units[due].TagsCode <= now+500 {\n\t\tdue++\n\t}\n\twait := units[0].TagsCode - now\n\tif due > 0 {\n\t} else if due == 0 {",
		pkg:     simTests, test: "TestInterleaving06",
	},
	{
		name: "commit-not-replicated", what: "an offset commit is answered by the leader alone",
		file: "broker/internal/offsets/handle_offset.go", is: "\treturn h.committer.propose(h.committer.log.ChargedTo(r), c, &rpc.Responder{Request: r, Gate: h.gate})\n", becomes: "\th.committer.Add(c, r)\n\tr.Succeed(nil, nil)\n\treturn nil\n",
		pkg: simTests, test: "TestInterleaving07",
	},
	{
		name: "stale-answers", what: "a follower answers as if it had everything",
		file: "broker/internal/replica/member.go", is: "return m.roles.Load().Ready && m.node.LeaseValid() }", becomes: "return true }",
		pkg: "broker", test: "TestCutOffFollowerSendsItsReadersHome",
	},
	{
		name: "forward-again", what: "a forwarded request whose answer is lost is forwarded again",
		file: "broker/internal/dispatch/forward.go", is: "\t\tf.failOutcomeUnknown(l, stream, r, rpc.Refuse(rpc.ErrOutcomeUnknown, \"forwarded to the leader, which did not answer: %v\", err))\n", becomes: "\t\tf.gate.Park(r, rpc.ErrNoLeader)\n",
		pkg: simTests, test: "TestNothingIsForwardedTwice",
	},
	{
		name: "unknown-at-once", what: "a follower says at once that an outcome is unknown, and the next attempt is lost at the same dying leader",
		file: "broker/internal/rpc/gate.go", is: "min(SuccessorWait, time.Until(r.Deadline))", becomes: "0",
		pkg: "broker", test: "TestASendOutlivesItsLeader",
	},
	{
		name: "question-lost", what: "a consumer's question that was under way to a dying leader is answered with an error",
		file: "broker/internal/dispatch/forward.go", is: "err != nil && r.IsRepeatable()", becomes: "err != nil && r.IsLongPoll()",
		pkg: "broker", test: "TestAConsumersQuestionOutlivesItsLeader",
	},
	{
		name: "late-death-unheard", what: "a follower that was asked for its vote before it hears of the leader's death waits for timers",
		file: "raftlog/deathwatch.go", is: "\t\tfollowed = d.leaders.newest()\n", becomes: "\t\treturn\n",
		pkg: "broker", test: "TestTheLongerLogHearsOfTheDeathLate",
	},
	{
		name: "voter-deposes-winner", what: "a follower stands for election against the candidate that it has just voted for",
		file: "raftlog/internal/wire/vote.go", is: "\t\tt.votedTerm = term\n", becomes: "",
		pkg: "raftlog", test: "TestAFollowerDoesNotStandAgainstTheCandidateItVotedFor",
	},
	{
		name: "one-breaks-the-stream", what: "a request that cannot be forwarded closes the stream that all others use",
		file: "broker/internal/dispatch/forward.go", is: "\tcase errors.Is(err, remoting.ErrUnencodable), errors.Is(err, remoting.ErrFrameSize):\n", becomes: "\tcase errors.Is(err, remoting.ErrUnencodable), errors.Is(err, remoting.ErrFrameSize):\n\t\t_ = stream.Close()\n",
		pkg: "broker", test: "TestTheStreamOutlivesEveryRequest",
	},
	{
		name: "partial-list-passed-on", what: "a leader that has just started tells a consumer behind another member a list without it",
		file: "broker/internal/rebalance/handle_heartbeat.go", is: "\tif !has && time.Since", becomes: "\tif !has && !r.Forwarded && time.Since",
		pkg: "broker", test: "TestNobodyIsToldAListWithoutHim",
	},
	{
		name: "one-group-takes-all", what: "a group name that is too long keeps the other groups of its process from being registered",
		file: "broker/internal/rebalance/handle_heartbeat.go", is: "\tcase invalid != nil && len(d.ConsumerDataSet)+len(d.ProducerDataSet) == 0:\n",
		becomes: "\tcase invalid != nil:\n",
		pkg:     "broker", test: "TestAGroupThatCannotExistTakesNoOtherAway",
	},
	{
		name: "reads-where-requests-come", what: "what reads the log does so where the requests of others are waiting",
		file: "broker/internal/dispatch/dispatch.go", is: "\tif !r.Rule.ReadsDisk {\n", becomes: "\tif true {\n",
		pkg: "broker", test: "TestSlowReadsHoldUpNobody",
	},
	{
		name: "panic-ends-the-process", what: "a handler that panics after its request has waited ends the process",
		file: "broker/internal/dispatch/dispatch.go", is: "\tdefer r.Recover()\n\tif !r.DropIfAbandoned() {\n", becomes: "\tif !r.DropIfAbandoned() {\n",
		pkg: "broker", test: "TestAPanicEndsOneRequest",
	},
	{
		name: "busy-is-given-up", what: "a send that the leader could not take on is refused with a code after which most clients give up",
		file: "broker/internal/rpc/errors.go", is: "ErrOverload = Refuse(ErrUnavailable,", becomes: "ErrOverload = Refuse(ErrBusy,",
		pkg: "broker", test: "TestWhatAnotherBrokerMayTakeIsSentToIt",
	},
	{
		name: "batch-counted", what: "a batch is limited by the number of its messages",
		file: "broker/internal/produce/handle_send.go", is: "batchIDsMax = 1_000_000", becomes: "batchIDsMax = 270_000",
		pkg: "broker", test: "TestABatchIsLimitedByItsBytes",
	},
	{
		name: "clock-goes-back", what: "a new leader's store timestamps begin before those of the old one",
		file: "broker/leader.go", is: "\tl.store.Raise(l.state.WallTime())\n", becomes: "",
		pkg: "broker", test: "TestANewLeaderWhoseClockIsBehindStampsNoEarlier",
	},
	{
		name: "code-without-class", what: "an admin request is served to anybody",
		file: "internal/adminaccess/adminaccess.go", is: "case r.ForAdmins && r.Mode == ByAddress && !r.Trusted:", becomes: "case false:",
		pkg: "broker", test: "TestUnknownAndAdminRequests",
	},
	{
		name: "minimum-out-of-reach", what: "a `disk_free_min` above the size of the disk removes all messages",
		file: "broker/internal/retention/disks.go", is: "\treturn min(l.free, 2*d.reserve)\n", becomes: "\treturn l.free\n",
		pkg: "broker", test: "TestAMinimumOutOfReachTakesNoMessages",
	},
	{
		name: "log-kept-for-nobody", what: "retention does not wait for a voter that is behind",
		file: "broker/internal/retention/limits.go", is: "\t\tneeded = min(needed, m.MatchIndex)\n", becomes: "",
		pkg: "broker/internal/retention", test: "TestNeededIndexIsThatOfTheSlowestVoterHeardFrom",
	},
	{
		name: "age-by-wall-clock", what: "a clock that is ahead for a moment makes the log too old",
		file: "broker/internal/retention/cleaner.go", is: "t.groupTime()-created", becomes: "t.wall().UnixMilli()-b.WallTime",
		pkg: "broker", test: "TestWrongClocks",
	},
	{
		name: "jump-believed", what: "a wall clock that jumps is believed at once",
		file: "broker/internal/clock/clock.go", is: "time.Since(c.since) >= SettleTime", becomes: "time.Since(c.since) >= 0",
		pkg: "broker", test: "TestWrongClocks",
	},
	{
		name: "delay-forgotten", what: "a clock that is put back releases delayed messages at once",
		file: "broker/internal/schedule/delay.go", is: "return storedAt + d.delays.Delay(level)", becomes: "return storedAt",
		pkg: "broker", test: "TestWrongClocks",
	},
	{
		name: "one-image-stops-retention", what: "nothing is removed any more when the image is missing with which the log would begin",
		file: "broker/internal/retention/cleaner.go", is: "first = max(first, boundaries[0].Position)", becomes: "first = max(first, 0)",
		pkg: "broker", test: "TestRetentionGoesOnWithoutAnImage",
	},
	{
		name: "delay-cut-short", what: "a clock that is put forward ends the delay of what came a moment ago",
		file: "broker/internal/schedule/delay.go", is: "due, wait = d.countElapsed(level, units[:due])", becomes: "_, _ = d.countElapsed(level, units[:due])",
		pkg: "broker", test: "TestWrongClocks",
	},
	{
		name: "lost-client-loses-locks", what: "a queue is free as soon as the connection of its client has closed",
		file: "broker/internal/rebalance/handle_lock.go", is: "\tif graceLeft > 0 {\n", becomes: "\tif graceLeft > time.Hour {\n",
		pkg: "broker", test: "TestWhenAQueueIsFree",
	},
	{
		name: "locks-need-space", what: "locks are not renewed while the disk is full",
		file: "broker/internal/rebalance/handle_lock.go", is: "h.ChargedTo(r).ProposeReserved(subs, 1, &lockAnswer{",
		becomes: "h.ChargedTo(r).Propose(subs, 1, &lockAnswer{",
		pkg:     "broker", test: "TestAFullDiskIsReadInOrder",
	},
	{
		name: "commits-end-with-reign", what: "commits that were gathered or under way when leadership moved are forgotten",
		file: "broker/internal/offsets/offsets.go", is: "\t\tb.committer.requeueLocked(b.commits)\n", becomes: "",
		pkg: "broker", test: "TestACommitThatADeposedLeaderProposedReachesTheNextOne",
	},
	{
		name: "old-commit-lowers-offset", what: "an old commit that comes through another member lowers an offset",
		file: "broker/internal/offsets/offsets.go", is: "late := r.Forwarded && ", becomes: "late := false && ",
		pkg: "broker", test: "TestEveryWayOfACommit",
	},
	{
		name: "deleted-offsets-return", what: "a commit that comes while its group is deleted brings the offset back",
		file: "broker/internal/offsets/offsets.go", is: "\tcm.deleting[group]++\n", becomes: "",
		pkg: "broker", test: "TestCommitsWhileTheirGroupIsDeleted",
	},
	{
		name: "reset-sends-home", what: "after a reset a follower sends clients that take it for the leader to the leader",
		file: "broker/internal/pull/reset.go", is: "\t\tif err := p.Gate.LeaveToLeader(r, p.forward); err != nil {\n\t\t\tr.Fail(err)\n\t\t}\n",
		becomes: "\t\tp.answer(r, q, homeResult(q))\n",
		pkg:     "broker", test: "TestResetIsToldToClientsOfTheLastLeader",
	},
	{
		name: "max-offset-ahead", what: "the max offset is one ahead",
		file: "broker/internal/offsets/handle_query_offset.go", is: "offsetField(end), nil)", becomes: "offsetField(end+1), nil)",
		pkg: simTests, test: "TestInterleaving06",
	},
	{
		name: "later-queue-from-its-end", what: "a group begins at the end of a queue that is added after it subscribed",
		file: "broker/internal/backlog/lag.go", is: "first), !s.HasOffset(", becomes: "first), first < 0 && !s.HasOffset(",
		pkg: "broker", test: "TestSubscribedBeforeSoDelivered",
	},
	{
		name: "beginning-left-to-clients", what: "the first heartbeat of a group notes nothing",
		file: "broker/internal/offsets/initial.go", is: "if in.State.FeatureLevel() < state.LevelStarts {", becomes: "if in.State.FeatureLevel() < 1000 {",
		pkg: "broker", test: "TestSubscribedBeforeSoDelivered",
	},
	{
		name: "remade-is-old", what: "a new group passes over what a topic got since it was made again",
		file: "broker/internal/offsets/initial.go", is: "in.State.DenseFrom(k) > in.State.Origin(k)+in.State.Beginning(t.Name)", becomes: "in.State.DenseFrom(k) > 0",
		pkg: "broker", test: "TestATopicThatIsMadeAnewIsNew",
	},
	{
		name: "commits-subscribe", what: "a client that reads queues of its own choice gets the whole history of the others",
		file: "broker/state/query.go", is: "return s.HasOffset(group, topic, WholeTopic)",
		becomes: "return s.HasOffset(group, topic, WholeTopic) || s.HasOffset(group, topic, 0)",
		pkg:     "broker", test: "TestPullClientsDecideWhereTheyBegin",
	},
	{
		name: "beginnings-where-requests-come", what: "where a new group begins is looked up on the disk where the requests of others are waiting",
		file: "broker/internal/offsets/initial.go", is: "\tif !in.workers.Submit(r, func() { in.workers.Serve(in.State, in.Gate, r, do) }) {\n\t\tin.Gate.Park(r, rpc.ErrOverload)\n\t}\n", becomes: "\tin.workers.Serve(in.State, in.Gate, r, do)\n",
		pkg: "broker", test: "TestBeginningsHoldUpNobody",
	},
	{
		name: "heard-again", what: "a consumer that left while its heartbeat waited counts as one for two minutes",
		file: "broker/internal/rebalance/handle_heartbeat.go", is: "\tif r.HeartbeatResponse != nil {\n", becomes: "\tif false {\n",
		pkg: "broker", test: "TestAClientThatLeavesDuringItsHeartbeat",
	},
	{
		name: "answered-unnoted", what: "a leader answers a heartbeat without noting where the group begins while its followers are silent for a moment",
		file: "broker/internal/rebalance/handle_heartbeat.go", is: "isLeader: d.Self.IsLeader", becomes: "isLeader: d.Self.HasLease",
		pkg: "broker", test: "TestAHeartbeatDuringAHiccup",
	},
	{
		name: "left-out-unnoted", what: "subscriptions that a heartbeat leaves out are not noted",
		file: "broker/internal/offsets/initial.go", is: "\tif d.WithoutSub {\n", becomes: "\tif false {\n",
		pkg: "broker", test: "TestSubscriptionsThatAHeartbeatLeavesOut",
	},
	{
		name: "pause-silences", what: "a broker that stood still for two minutes takes all its clients for gone",
		file: "broker/internal/clients/clients.go", is: "\tnow := c.clock.Now()\n", becomes: "\tnow := time.Now()\n",
		pkg: "broker/internal/clients", test: "TestAPauseOfTheBrokerSilencesNobody",
	},
	{
		name: "retry-stored-twice", what: "only the leader that stored an idempotent send knows of it",
		file: "broker/internal/ingest/writer.go", is: "r.TagsCode, r.KeyHashes, &r.Msg, r.SendKey,", becomes: "r.TagsCode, r.KeyHashes, &r.Msg, state.SendKey{},",
		pkg: simTests, test: "TestIdempotentSendsUnderFaults",
	},
	{
		name: "reused-object-swallowed", what: "a send is de-duplicated although its topic has no window",
		file: "broker/internal/settings/dedup_window.go", is: "\treturn 0\n}", becomes: "\treturn time.Minute\n}",
		pkg: simTests, test: "TestIdempotentSendsUnderFaults",
	},
	{
		name: "fingerprint-decides", what: "a send with the fingerprint of another is dropped, whatever is in it",
		file: "broker/internal/produce/dedup_compare.go", is: " && maps.Equal(content(a), content(b))", becomes: " && (true || maps.Equal(content(a), content(b)))",
		pkg: "broker", test: "TestWhichSendsAreDuplicates",
	},
	{
		name: "window-without-end", what: "a send is dropped as a duplicate of one from before the window",
		file: "broker/internal/produce/dedup_compare.go", is: "<= window.Milliseconds()", becomes: "<= 1000*window.Milliseconds()",
		pkg: "broker", test: "TestTheWindowEndsAndMayBeSetForAllTopics",
	},
	{
		name: "retry-behind-reads", what: "a retried send queues behind consumers that wait for the disk",
		file: "broker/features.go", is: "m.sendWorkers,", becomes: "m.workers,",
		pkg: "broker", test: "TestRetriedSendDoesNotWaitForReadsOfConsumers",
	},
	{
		name: "retry-ignores-abandoned-entry", what: "a retry misses its first attempt, whose entry is applied just after the index was read",
		file: "broker/internal/produce/dedup.go", is: "if p.hasAbandoned() {", becomes: "if false {",
		pkg: "broker/internal/produce", test: "TestARetryFindsAnAbandonedAttemptWheneverItIsApplied",
	},
	{
		name: "two-retries-at-once", what: "an attempt does not wait for another one that is under way",
		file: "broker/internal/produce/dedup.go", is: "inFlight := p.inFlight[id]; inFlight {", becomes: "inFlight := p.inFlight[id]; inFlight && false {",
		pkg: "broker", test: "TestAttemptsThatComeTogetherAreStoredOnce",
	},
	{
		name: "recalled-still-counts", what: "a message that was recalled or rolled back stands for the next equal send",
		file: "broker/internal/produce/dedup_compare.go", is: " || !s.isDeliverable(&first, d.sameCall) {", becomes: " {",
		pkg: "broker", test: "TestRecalledAndRolledBackMessagesAreStoredAgain",
	},
	{
		name: "calls-share-a-transaction", what: "a send is answered with the open transaction of an earlier call, whose rollback is on its way",
		file: "broker/internal/produce/dedup_compare.go", is: "return sameCall && checks == 0", becomes: "return checks == 0",
		pkg: "broker", test: "TestASendThatOvertakesARollbackIsDelivered",
	},
	{
		name: "dedup-lost-at-restart", what: "checkpoints lack the de-duplication index",
		file: "broker/state/dedup.go", is: "for _, g := range x.unsaved {", becomes: "for _, g := range x.unsaved[:0] {",
		pkg: "broker/state", test: "TestDedupIndexAgainstModel",
	},
	{
		name: "one-way-twice", what: "a send that wants no answer is stored by the next leader although the former one had stored it",
		file: "broker/internal/dispatch/forward.go", is: "\t\t\tif r.ForwardID == \"\" {", becomes: "\t\t\tif true {",
		pkg: "broker", test: "TestSendsThatWantNoAnswerOutliveTheLeader",
	},
	{
		name: "forwarded-body-reused-early", what: "a follower overwrites the body of a send that it has to forward again",
		file: "broker/internal/dispatch/forward.go", is: "notLeader {\n", becomes: "notLeader {\n\t\t\tclear(r.Body)\n",
		pkg: "broker/internal/dispatch", test: "TestForwardedSendsKeepTheirBodies",
	},
	{
		name: "sent-for-nobody", what: "a send that waited for a leader is stored although its client has gone and tries elsewhere",
		file: "broker/internal/dispatch/dispatch.go", is: "\tif !r.DropIfAbandoned() {\n\t\td.serve(r)\n\t}\n", becomes: "\td.serve(r)\n",
		pkg: "broker", test: "TestAWaitingSendIsDroppedWithItsConnection",
	},
}
