package main

// quotaMutants let a tenant exceed its quota, or let a quota do harm.
var quotaMutants = []mutant{
	{
		name: "quota-send-overtakes", what: "a send overtakes earlier ones of its connection that wait for their quota",
		file: "broker/internal/quota/sends.go", is: "if slowest == nil && ahead == nil {", becomes: "if slowest == nil {",
		pkg: "broker", test: "TestWaitingSendsKeepTheirOrder",
	},
	{
		name: "quota-send-outlives-term", what: "a send that waited for its quota is forwarded to the next leader, behind later sends",
		file: "broker/internal/quota/sends.go", is: "case w.term == 0 || l.leaderTerm() != w.term:", becomes: "case false:",
		pkg: "broker", test: "TestWaitingSendsKeepTheirOrder",
	},
	{
		name: "quota-unbounded-wait", what: "sends that wait for their quota stop the reading of their connection",
		file: "broker/internal/quota/sends.go", is: "w.meter.waitingBytes)+w.bytes > b.perTenant {", becomes: "w.meter.waitingBytes) < 0 {",
		pkg: "broker", test: "TestWaitingSendsDoNotBlockTheirConnection",
	},
	{
		name: "quota-batch-is-one", what: "a batch is charged as one message",
		file: "broker/internal/produce/quota.go", is: "Messages: d.Count(),", becomes: "Messages: 1,",
		pkg: "broker", test: "TestTenTimesTheSendQuotaGetsTheQuota",
	},
	{
		name: "quota-refuses-duplicate", what: "the retry of a stored send is refused as over quota",
		file: "broker/internal/produce/quota.go", is: "if !d.SendKey.IsZero() {", becomes: "if false {",
		pkg: "broker", test: "TestRequestsThatAreExemptFromQuotas",
	},
	{
		name: "quota-long-poll-is-free", what: "a long poll that wakes up reads without regard to its quota",
		file: "broker/internal/pull/handle_pull.go", is: "if p.deferForQuota(w.r, q) {", becomes: "if why != wakeAppend && p.deferForQuota(w.r, q) {",
		pkg: "broker", test: "TestLongPollsAreThrottled",
	},
	{
		name: "quota-pop-is-free", what: "popped messages are not charged",
		file: "broker/internal/pop/scan.go", is: "grant.Settle(b.messageCount(), len(b.body))", becomes: "grant.Settle(0, 0)",
		pkg: "broker", test: "TestConsumersGetTheirQuota",
	},
	{
		name: "quota-lost-at-restart", what: "a restarted member does not load the quotas of its checkpoint",
		file: "broker/member.go", is: "\tm.quotas.Reload()\n\twg.Go(", becomes: "\twg.Go(",
		pkg: "broker", test: "TestQuotasSurvive",
	},
	{
		name: "quota-pop-skips-queues", what: "a throttled consumer pops only every second queue",
		file: "broker/internal/pop/scan.go", is: "\t\treq.waitQueue.undoRotation()\n", becomes: "",
		pkg: "broker", test: "TestThrottledPopsReachEveryQueue",
	},
	{
		name: "quota-drops-oneway", what: "a one-way send that waits for its quota is lost when leadership is transferred",
		file: "broker/internal/quota/sends.go", is: "case w.r.IsOneway() || w.r.ForwardID != \"\":", becomes: "case false:",
		pkg: "broker", test: "TestWaitingOnewaySendsOutliveTheLeader",
	},
	{
		name: "quota-reply-is-free", what: "a reply is stored without regard to quotas",
		file: "broker/internal/produce/handle_reply.go", is: "h.quotas.charge(d); done || err != nil {", becomes: "false, error(nil); done || err != nil {",
		pkg: "broker", test: "TestRepliesAreCharged",
	},
	{
		name: "quota-copy-is-free", what: "send-backs and dead letters are stored without regard to quotas",
		file: "broker/internal/quota/storage.go", is: "m.charge(now, c.Messages, c.Bytes)", becomes: "m.charge(now, 0, 0)",
		pkg: "broker", test: "TestTheLogGrowsAtTheRateOfTheQuota",
	},
}
