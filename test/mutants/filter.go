package main

// filterMutants are faults of SQL92 filters and of replies.
var filterMutants = []mutant{
	{
		name: "numbers-by-digits", what: "numbers are compared without regard to their size",
		file: "broker/filter/number.go", is: "\tc := cmp.Compare(n.scale, to.scale)\n", becomes: "\tc := 0\n",
		pkg: "broker/filter", test: "TestNumbersCompareAsNumbers",
	},
	{
		name: "expression-ignored", what: "messages go out for which the expression is not true",
		file: "broker/selection.go", is: "\tif s.expression == nil {\n", becomes: "\tif s.expression != nil {\n",
		pkg: "broker", test: "TestPullByExpression",
	},
	{
		name: "expression-overtaken", what: "a pull that comes before the heartbeat with its expression gets everything",
		file: "broker/check_pull.go", is: "\tcase !s.described && byTag && (h.SubVersion != 0 || !filters(q.group)):\n", becomes: "\tcase !s.described:\n",
		pkg: "broker", test: "TestExpressionOfAHeartbeat",
	},
	{
		name: "replies-to-own-clients", what: "a reply reaches only clients that are connected to the leader",
		file: "broker/callers.go", is: "enter(ch *channel) {\n", becomes: "enter(ch *channel) {\n\tif ch.isFar() {\n\t\treturn\n\t}\n",
		pkg: "broker", test: "TestReplies$",
	},
}
