package main

// namesrvMutants are faults of the NameServer.
var namesrvMutants = []mutant{
	{
		name: "route-of-an-old-term", what: "a NameServer lets a leader of an older term register",
		file: "namesrv/table.go", is: "\tif term < g.term {\n", becomes: "\tif false {\n",
		pkg: "namesrv", test: "TestTable",
	},
	{
		name: "late-registration", what: "a registration that a NameServer reads late undoes a newer one of the same leader",
		file: "namesrv/table.go", is: "r.version.before(g.version)", becomes: "false",
		pkg: "namesrv", test: "TestTable",
	},
	{
		name: "hung-up-on-a-pause", what: "a NameServer that stood still forgets the brokers that hung up on it",
		file: "namesrv/expiry.go", is: "\tif s.clock.Since(s.clock.Woke()) < closedBelieved {\n", becomes: "\tif false {\n",
		pkg: "namesrv", test: "TestAPauseTakesNobodyOutOfTheRoutes",
	},
	{
		name: "part-of-a-route", what: "a NameServer that has just started tells a route without the groups that are still to come",
		file: "namesrv/expiry.go", is: "\treturn s.readyLocked(now) || ", becomes: "\treturn true || ",
		pkg: "namesrv", test: "TestARouteIsToldWhole",
	},
	{
		name: "changes-of-another-table", what: "a NameServer takes changed topics that belong to another table than its own",
		file: "namesrv/table.go", is: "\t\treturn g.label == r.since\n", becomes: "\t\treturn true\n",
		pkg: "namesrv", test: "TestTable",
	},
	{
		name: "cached-route-ignores-id", what: "a cached route survives a change of a member's broker id",
		file: "namesrv/table.go", is: "routesChanged || m.id != r.id || ", becomes: "routesChanged || ",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-address", what: "a cached route survives a change of a member's address",
		file: "namesrv/table.go", is: " || m.addr != r.addr", becomes: " || m.addr == \"\"",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-views", what: "a cached route survives a change of a member's client views",
		file: "namesrv/table.go", is: " || !slices.Equal(m.views, r.views)", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-size", what: "a cached route keeps its follower aliases when the broker group's size changes",
		file: "namesrv/table.go", is: "r.size > 0 && g.size != r.size", becomes: "false",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-departure", what: "a cached route keeps a member that has left",
		file: "namesrv/liveness.go", is: "\tt.index.groupChanged(g)\n", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-permission", what: "a cached route keeps a write permission that was wiped",
		file: "namesrv/views.go", is: "\t\tt.index.groupChanged(g)\n", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-queues", what: "a cached route survives a change of the topic's queues",
		file: "namesrv/route_index.go", is: "g.topics[topic.name], topic.revision = q, x.nextRevision()", becomes: "g.topics[topic.name] = q",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-deletion", what: "a cached route keeps a broker group from which the topic was deleted",
		file: "namesrv/route_index.go", is: "slices.Delete(topic.groups, at, at+1), x.nextRevision()",
		becomes: "slices.Delete(topic.groups, at, at+1), topic.revision",
		pkg:     "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-order", what: "a cached route survives a change of the order configuration",
		file: "namesrv/cache.go", is: "e.version == version", becomes: "e.version.revision == version.revision",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-route-ignores-tools", what: "tools and producers share a cached route, although tools must see no follower aliases",
		file: "namesrv/handle_route.go", is: "\t\tdoors:   doors,\n", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "route-always-quoted", what: "clients that read only bare broker ids get quoted ones",
		file: "namesrv/handle_route.go", is: "\t\tbareIDs: bareIDs,\n", becomes: "",
		pkg: "namesrv", test: "TestOnlyClientsThatNeedThemGetBareBrokerIDs",
	},
	{
		name: "cached-route-ignores-subnet", what: "clients of nested networks share a cached route",
		file: "namesrv/route_index.go", is: "network.Bits() > smallest.Bits()", becomes: "!smallest.IsValid()",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-cluster-ignores-changes", what: "the cached cluster list is never renewed",
		file: "namesrv/route_index.go", is: "\tx.groupsRevision = g.revision\n", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "cached-cluster-ignores-network", what: "clients of all networks share the cached cluster list",
		file: "namesrv/handle_admin.go", is: ", network: clientNetwork(groups, asker)", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "route-cache-never-hits", what: "every registration invalidates the broker group's cached routes",
		file: "namesrv/table.go", is: "\tif routesChanged {\n", becomes: "\tif routesChanged || true {\n",
		pkg: "namesrv", test: "TestUnrelatedChangesKeepARouteCached",
	},
	{
		name: "route-cache-unbounded", what: "the route cache evicts nothing",
		file: "namesrv/cache.go", is: "\t\tc.deleteLocked(other)\n", becomes: "\t\t_ = other\n",
		pkg: "namesrv", test: "TestCacheStaysWithinItsSize",
	},
	{
		name: "expiry-out-of-order", what: "a renewed registration keeps its place among the deadlines",
		file: "namesrv/member_index.go", is: "\t\theap.Fix(h, d.position-1)\n", becomes: "",
		pkg: "namesrv", test: "TestCachedResponsesEqualAScan",
	},
	{
		name: "whole-table-each-time", what: "a broker registers all topics for each new one",
		file: "broker/internal/registrar/register_send.go", is: "\tif ns.incremental {\n", becomes: "\tif false {\n",
		pkg: "broker", test: "TestRegistrationCostsWhatChanged",
	},
	{
		name: "changes-without-a-gap", what: "a broker tells what changed although it does not know all changes",
		file: "broker/internal/registrar/register_table.go", is: "\tif version.Counter != l.versionLocked().Counter+int64(len(names)) {\n", becomes: "\tif false {\n",
		pkg: "broker", test: "TestAMissedChangeMakesNameServersGetTheWholeTable",
	},
	{
		name: "topics-without-a-limit", what: "a group makes more topics than the NameServers take",
		file: "broker/internal/topics/topics.go", is: "fresh > 0 && ", becomes: "false && ",
		pkg: "broker", test: "TestTheTopicLimitIsRefusedAtCreation",
	},
	{
		name: "refused-and-listed", what: "a group whose pulls are refused is listed as a consumer",
		file: "broker/internal/admin/handle_consumerstats.go", is: "ok && a.state.Group(h.ConsumerGroup) != nil", becomes: "ok",
		pkg: "broker", test: "TestARefusedGroupIsNoConsumer",
	},
}
