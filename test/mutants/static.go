package main

// staticMutants are faults of static topics and of the NameServers' key-value configuration.
var staticMutants = []mutant{
	{
		name: "logical-queue-in-two-groups", what: "two broker groups host the same logical queue",
		file: "broker/internal/catalogserver/static_topic.go", is: "mapping.CheckDisjoint(group, theirs); err != nil {",
		becomes: "mapping.CheckDisjoint(group, theirs); false {",
		pkg:     catalogTests, test: "TestALogicalQueueNeverMoves",
	},
	{
		name: "static-topic-grows-an-ordinary-part", what: "a broker group gets an ordinary topic with the name of a static one",
		file: "broker/internal/catalogserver/static_topic.go", is: "case theirs.IsStatic() && !mapping.IsStatic():", becomes: "case false:",
		pkg: catalogTests, test: "TestALogicalQueueNeverMoves",
	},
	{
		name: "send-to-a-queue-hosted-elsewhere", what: "a message is stored where consumers of the static topic never look",
		file: "broker/internal/produce/static_topic.go", is: "case !mapping.Hosts(h.QueueID):", becomes: "case false:",
		pkg: catalogTests, test: "TestAStaticTopicInTwoBrokerGroups",
	},
	{
		name: "kv-unknown-before-it-is-learned", what: "a restarted NameServer calls a key unknown while the catalog group is down",
		file: "namesrv/kv.go", is: "\t\tif c.conn == nil {\n", becomes: "\t\tif false {\n",
		pkg: "namesrv", test: "TestOnlyTheRegisteredLeaderSendsKVEntries",
	},
	{
		name: "kv-from-a-deposed-leader", what: "a deposed leader brings old KV entries back",
		file: "namesrv/handle_kv.go", is: " || leader.conn != r.Conn.ID()", becomes: "",
		pkg: "namesrv", test: "TestOnlyTheRegisteredLeaderSendsKVEntries",
	},
	{
		name: "kv-sent-once-per-term", what: "a NameServer that has lost its KV entries does not get them again",
		file: "broker/internal/registrar/register_send.go", is: "\t\tns.hasKV = false\n", becomes: "",
		pkg: catalogTests, test: "TestKVEntriesAreSentAgainToANameServerThatLacksThem",
	},
	{
		name: "kv-acknowledged-in-memory", what: "a restarted NameServer acknowledges a KV entry before the brokers are back",
		file: "namesrv/kv_writer.go", is: "if late || !brokers.soon {", becomes: "if true {",
		pkg: catalogTests, test: "TestKVPutRightAfterARestartIsReplicated",
	},
}
