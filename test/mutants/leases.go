package main

// leaseMutants are faults of messages that are taken one by one.
var leaseMutants = []mutant{
	{
		name: "lease-short", what: "a lease ends after half of its time",
		file: "broker/state/apply_leases.go", is: "until: m.meta.groupTime + p.lease, lane", becomes: "until: m.meta.groupTime + p.lease/2, lane",
		pkg: simTests, test: "TestHistories", args: []string{"-histories", "1"},
	},
	{
		name: "receipt-old", what: "who had a message before may acknowledge it while another one has it",
		file: "broker/state/apply_leases.go", is: "one == nil || one.fence != fence ||", becomes: "one == nil || one.fence < fence ||",
		pkg: "broker", test: "TestPopTakesEachMessageOnceAtATime",
	},
	{
		name: "overtaken", what: "each message of an ordered queue is a message group of its own",
		file: "broker/internal/pop/lanes_scan.go", is: "return nameHash(key)", becomes: "return nameHash(properties)",
		pkg: "broker", test: "TestOrderedPopWaitsForTheMessageGroup",
	},
	{
		name: "uncounted", what: "the second delivery says that it is the first",
		file: "broker/internal/pop/response.go", is: "if part.priorDeliveries[i] > 0 {", becomes: "if part.priorDeliveries[i] > 1 {",
		pkg: "broker", test: "TestPopTakesEachMessageOnceAtATime",
	},
	{
		name: "unwoken", what: "a new message wakes no receive that waits",
		file: "broker/internal/pop/long_polls.go", is: "range lp.byTopic[t.Name]", becomes: "range lp.byTopic[t.Name+\"?\"]",
		pkg: "broker", test: "TestPopWaitsForAMessage",
	},
	{
		name: "never-dead", what: "a message is delivered once more than it may be",
		file: "broker/internal/lease/lease.go", is: "int(max(g.RetryMaxTimes, 0))", becomes: "1 + int(max(g.RetryMaxTimes, 0))",
		pkg: "broker", test: "TestExhaustedMessagesBecomeDeadLetters",
	},
}
