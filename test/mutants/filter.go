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
		file: "broker/internal/selector/selector.go", is: "\tif s.Expression == nil {\n", becomes: "\tif s.Expression != nil {\n",
		pkg: "broker", test: "TestPullByExpression",
	},
	{
		name: "expression-overtaken", what: "a pull that comes before the heartbeat with its expression gets everything",
		file: "broker/internal/pull/check_pull.go", is: "\tcase (!s.Known || s.Ambiguous) && byTag && (h.SubVersion != 0 || !selector.UsesExpressions(q.group)):\n",
		becomes: "\tcase !s.Known:\n",
		pkg:     "broker", test: "TestExpressionOfAHeartbeat",
	},
	{
		name: "replies-to-own-clients", what: "a reply reaches only clients that are connected to the leader",
		file: "broker/internal/clients/requesters.go", is: "add(ch *Client) {\n", becomes: "add(ch *Client) {\n\tif ch.IsRemote() {\n\t\treturn\n\t}\n",
		pkg: "broker", test: "TestReplies$",
	},
}
