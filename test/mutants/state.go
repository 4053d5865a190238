package main

// stateMutants are faults of the state machine and its queues.
var stateMutants = []mutant{
	{
		name: "apply-twice", what: "entries are applied again after a restart",
		file: "broker/state/state.go", is: "\tif e.Index <= m.meta.applied {\n\t\treturn nil\n\t}\n", becomes: "",
		pkg: "broker/state", test: "TestEntriesThatWereAppliedAreSkipped",
	},
	{
		name: "applied-index-left-out", what: "the applied index is not in the transaction of its state",
		file: "broker/state/database.go", is: "\t\tw.put(tableMeta, \"\", f.meta)\n\t\treturn w.err\n", becomes: "\t\tif w.tx.Bucket(bucketName(tableMeta)) == nil {\n\t\t\tw.put(tableMeta, \"\", f.meta)\n\t\t}\n\t\treturn w.err\n",
		pkg: "broker/state", test: "TestRestartGoesOnWhereItStood|TestCrashAtEveryStep",
	},
	{
		name: "state-before-queues", what: "state.db is committed before the queues are on the disk",
		file: "broker/state/checkpoint.go", is: "\t\tif err := s.store.Flush(f.tails); err != nil {\n\t\t\treturn err\n\t\t}\n\t\tif err := s.db.commit(f); err != nil {\n\t\t\treturn err\n\t\t}\n",
		becomes: "\t\tif err := s.db.commit(f); err != nil {\n\t\t\treturn err\n\t\t}\n\t\tif err := s.store.Flush(f.tails); err != nil {\n\t\t\treturn err\n\t\t}\n",
		pkg:     "broker/state", test: "TestCrashAtEveryStep",
	},
	{
		name: "queue-one-ahead", what: "the answer's queue offset is one ahead",
		file: "broker/state/apply_message.go", is: "r.Code, r.Queue = OK, at\n", becomes: "r.Code, r.Queue = OK, at+1\n",
		pkg: simTests, test: "TestInterleaving01",
	},
	{
		name: "results-exchanged", what: "the results of a batch go to the wrong messages",
		file: "broker/state/apply.go", is: "\t\tr := &results[n]\n", becomes: "\t\tr := &results[len(results)-1-n]\n",
		pkg: simTests, test: "TestInterleaving06",
	},
	{
		name: "unit-of-another-message", what: "a unit of a consume queue points beside its message",
		file: "broker/state/apply_message.go", is: "consumequeue.Unit{Position: r.Position, Size: sub.Size,",
		becomes: "consumequeue.Unit{Position: r.Position + 1, Size: sub.Size,",
		pkg:     simTests, test: "TestInterleaving01",
	},
	{
		name: "released-twice", what: "the release of delayed messages does not look whether they were released",
		file: "broker/state/apply_control.go", is: "\tif delayOf(m)[level] != from {\n", becomes: "\tif delayOf(m)[level] != from && false {\n",
		pkg: "broker/state", test: "TestDelaySpans",
	},
	{
		name: "old-commit-after-reset", what: "a commit from before a reset of the offset counts",
		file: "broker/state/apply_offsets.go", is: "case is != nil && c.generation == is.generation && c.offset != is.offset && !ResetUntold(is.generation):", becomes: "case is != nil && c.offset != is.offset:",
		pkg: "broker/state", test: "TestConsumerOffsets",
	},
	{
		name: "offset-names-another", what: "a topic that is made again counts its messages from 0",
		file: "broker/state/floors.go", is: "m.queues.Begin(k, f.next)", becomes: "m.queues.Begin(k, 0)",
		pkg: "broker/state", test: "TestAnOffsetNamesOneMessageForEver",
	},
	{
		name: "subscription-dies-with-topic", what: "groups forget a topic that is deleted",
		file: "broker/state/floors.go", is: "\t\tif subscribed {\n", becomes: "\t\tif subscribed && wallTime < 0 {\n",
		pkg: "broker/state", test: "TestAnOffsetNamesOneMessageForEver",
	},
}
