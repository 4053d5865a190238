package main

// doorMutants are faults of the broker names under which producers reach followers.
var doorMutants = []mutant{
	{
		name: "doors-of-the-living", what: "the names in a route, and with them the queue of a key, change when a member dies",
		file: "namesrv/doors.go", is: "g.size-1", becomes: "len(g.members)-1",
		pkg: "namesrv", test: "TestDoorsKeepTheirNames",
	},
	{
		name: "door-to-the-leader", what: "a door whose follower is dead leads to the leader, which may be the next to die",
		file: "namesrv/doors.go", is: "ids[min(1, len(ids)-1)]", becomes: "ids[0]",
		pkg: "namesrv", test: "TestDoorsOfARoute|TestDoorsKeepTheirNames",
	},
	{
		name: "read-through-doors", what: "consumers see the queues of a group once for each of its names",
		file: "namesrv/doors.go", is: "\t\tq.read = 0\n", becomes: "",
		pkg: "namesrv", test: "TestDoorsOfARoute",
	},
	{
		name: "no-way-around-the-leader", what: "producers see nobody but the leader, and fail while it stays dead",
		file: "namesrv/doors.go", is: "max(0, min(most, g.size-1))", becomes: "min(0, most)",
		pkg: "broker", test: "TestSendsGoOnWithTheOldRoute",
	},
	{
		name: "each-name-anew", what: "what a tool asks of each broker name of a route is found, and done, once for each",
		file: "broker/internal/registrar/fanout.go", is: "\t\treturn fanOut, false\n", becomes: "\t\treturn fresh, true\n",
		pkg: "broker", test: "TestToolsWalkARoute",
	},
	{
		name: "each-follower-anew", what: "a query that reaches the leader only through its followers is answered once for each",
		file: "broker/internal/registrar/fanout.go", is: "\t\treturn fanOut, false\n", becomes: "\t\treturn fanOut, true\n",
		pkg: "broker", test: "TestToolsWalkARoute",
	},
	{
		name: "a-door-is-another-group", what: "a queue that is asked for under the name of a door is not locked",
		file: "broker/internal/rebalance/handle_lock.go", is: "protocol.GroupOf(mq.BrokerName)", becomes: "mq.BrokerName",
		pkg: "broker", test: "TestRequestsUnderTheNameOfADoor",
	},
}
