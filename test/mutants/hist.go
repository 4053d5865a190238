package main

// historyMutants are faults that whole histories find by what clients do in them.
var historyMutants = []mutant{
	{
		name: "one-unsent-all-unsent", what: "a request that cannot be forwarded closes the stream under those that were",
		file: "broker/internal/dispatch/forward.go", is: "\tcase errors.Is(err, remoting.ErrNotSent):\n",
		becomes: "\tcase errors.Is(err, remoting.ErrNotSent):\n\t\t_ = stream.Close()\n",
		pkg:     simTests, test: "TestHistories", args: []string{"-class", "H-net", "-histories", "1", "-seed", "1"},
	},
	{
		name: "forwarded-to-one-queue", what: "a member hands every send on to the same queue, and so parts the messages of a key",
		file: "broker/internal/dispatch/forward.go", is: "r.AppendForwardedFields(fields[:0]), Body: r.Body,",
		becomes: "r.AppendForwardedFields(fields[:0]).Set(\"e\", \"1\"), Body: r.Body,",
		pkg:     simTests, test: "TestHistories", args: []string{"-class", "H-crash", "-histories", "1", "-seed", "11"},
	},
	{
		name: "delayed-dropped", what: "a new leader drops the delayed messages that its predecessor has stored",
		file: "broker/internal/schedule/delay.go", is: "\tdue := 0\n",
		becomes: "\tif at, err := d.messages.PendingGroupTime(units[0].Position); err == nil && at <= d.termStart() {\n" +
			"\t\treturn 0, d.advance(ctx, level, cursor, cursor+1, nil)\n\t}\n\tdue := 0\n",
		pkg: "test/soak", test: "TestSoak", args: []string{"-steps", "kill-all", "-clients", "java", "-patience", "90s", "-test.timeout", "5m"},
	},
}
