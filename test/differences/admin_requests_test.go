package differences

var (
	createTopic = request{name: "create topic", code: 17, fields: object{
		"topic": "$newTopic", "defaultTopic": "TBW102", "readQueueNums": 4, "writeQueueNums": 4, "perm": 6, "topicFilterType": "SINGLE_TAG",
		"topicSysFlag": 0, "order": false,
	}}
	entry       = object{"namespace": "shop", "key": "colour"}
	putEntry    = request{name: "put an entry", code: 100, toNameServer: true, fields: changed(entry, "value", "blue")}
	createGroup = request{name: "create group", code: 200, body: groupConfig}

	groupConfig = object{
		"groupName": "$newGroup", "brokerId": 0, "consumeBroadcastEnable": true, "consumeEnable": true, "consumeFromMinEnable": true,
		"retryMaxTimes": 16, "retryQueueNums": 1, "whichBrokerWhenConsumeSlowly": 1, "groupRetryPolicy": object{"type": "CUSTOMIZED"},
		"attributes": object{},
	}
	topicConfig = object{"topicName": "$newTopic", "readQueueNums": 4, "writeQueueNums": 4, "perm": 6, "order": false, "attributes": object{}}
)

// adminRequests returns the requests of mqadmin and of the admin libraries to a broker. Left out are those that the
// broker passes on to a client, and those that need a Controller or authorization.
func adminRequests() []request {
	topic := object{"topic": "orders"}
	group := object{"group": "billing"}
	topicAndGroup := object{"topic": "orders", "group": "billing"}
	return []request{
		createTopic,
		createGroup,
		{name: "create topics", code: 18, body: object{"topicConfigList": []any{topicConfig}}},
		{name: "create groups", code: 225, body: object{"groupConfigList": []any{groupConfig}}},
		{name: "delete topic", code: 215, fields: object{"topic": "$ownTopic"}},
		{name: "delete group", code: 207, fields: object{"groupName": "$ownGroup", "cleanOffset": true}},
		{name: "all topics", code: 21},
		{name: "all topics in pages", code: 21, fields: object{"topicSeq": 0, "maxTopicNum": 2000, "dataVersion": ""}},
		{name: "all groups", code: 201},
		{name: "all groups in pages", code: 201, fields: object{"groupSeq": 0, "maxGroupNum": 2000, "dataVersion": ""}},
		{name: "topic config", code: 351, fields: topic},
		{name: "group config", code: 352, fields: group},
		{name: "topic status", code: 202, fields: topic},
		{name: "consumers of a topic", code: 300, fields: topic},
		{name: "topics of a consumer", code: 343, fields: group},
		{name: "subscription", code: 345, fields: topicAndGroup},
		{name: "system topics of the broker", code: 305},
		{name: "progress", code: 208, fields: object{"consumerGroup": "billing", "topic": "orders"}},
		{name: "progress of all", code: 317, fields: object{"isOrder": false}},
		{name: "time span", code: 303, fields: topicAndGroup},
		{name: "consumer connections", code: 203, fields: object{"consumerGroup": "billing"}},
		{name: "producer connections", code: 204, fields: object{"producerGroup": "shop"}},
		{name: "all producers", code: 328},
		{name: "all consumer offsets", code: 43},
		{name: "all delay offsets", code: 45, codeOnly: true},
		{name: "reset", code: 222, fields: object{"topic": "orders", "group": "$ownGroup", "timestamp": 1, "isForce": true}},
		{name: "reset a queue", code: 222, fields: object{"topic": "orders", "group": "$ownGroup", "timestamp": -1, "isForce": true, "queueId": 0, "offset": 1}},
		{name: "clone offsets", code: 314, fields: object{"srcGroup": "billing", "destGroup": "$ownGroup", "topic": "orders", "offline": true}},
		{name: "correction offsets", code: 308, fields: object{"topic": "orders", "compareGroup": "billing", "filterGroups": "other"}},
		{name: "consume queue", code: 321, fields: object{"topic": "orders", "queueId": 0, "index": 0, "count": 2, "consumerGroup": "billing"}},
		{name: "consumer status", code: 223, fields: object{"topic": "orders", "group": "$ownGroup"}},
		{name: "running info", code: 307, fields: object{"consumerGroup": "$ownGroup", "clientId": "10.0.0.9@9", "jstackEnable": false}},
		{name: "consume directly", code: 309, fields: object{"consumerGroup": "$ownGroup", "clientId": "10.0.0.9@9", "msgId": "$firstID", "topic": "orders"}},
		{name: "check a subscription", code: 46, body: object{
			"clientId": "10.0.0.1@1", "group": "billing", "subscriptionData": object{"topic": "orders", "subString": "A", "expressionType": "TAG"},
		}},
		{name: "set the request mode", code: 401, body: object{"topic": "orders", "consumerGroup": "$ownGroup", "mode": "POP", "popShareQueueNum": 0}},
		{name: "all request modes", code: 402},
		{name: "assignment", code: 400, body: object{
			"topic": "orders", "consumerGroup": "billing", "clientId": "10.0.0.1@1", "strategyName": "AVG", "messageModel": "CLUSTERING",
		}},
		{name: "peek", code: 200052, fields: object{"topic": "orders", "consumerGroup": "billing", "queueId": 0, "maxMsgNums": 1}},
		{name: "polling info", code: 200055, fields: object{"topic": "orders", "consumerGroup": "billing", "queueId": 0}},
		{name: "statistics", code: 315, fields: object{"statsName": "TOPIC_PUT_NUMS", "statsKey": "orders"}},
		{name: "broker status", code: 28},
		{name: "broker config", code: 26},
		{name: "update broker config", code: 25, body: "autoCreateTopicEnable=true\n"},
		{name: "update another key of the broker config", code: 25, body: "flushIntervalCommitLog=500\n"},
		{name: "replication status", code: 907, codeOnly: true},
		{name: "timer metrics", code: 61, codeOnly: true},
		{name: "clean unused topics", code: 316},
		{name: "clean expired queues", code: 306},
		{name: "delete expired log", code: 329},
		{name: "forbid a group", code: 353, fields: object{"topic": "orders", "group": "$ownGroup", "readable": true}},
		{name: "timer checkpoint", code: 60},
		{name: "cold data control", code: 2003},
		{name: "read-ahead mode", code: 2004, fields: object{"READ_AHEAD_MODE": 0}},
	}
}

// nameServerRequests returns the requests of mqadmin and of the admin libraries to a NameServer.
func nameServerRequests() []request {
	requests := []request{
		{name: "topic list", code: 206},
		{name: "topics of a cluster", code: 224, fields: object{"cluster": "$cluster"}},
		{name: "topics of an unknown cluster", code: 224, fields: object{"cluster": "$newName"}},
		{name: "system topics", code: 304},
		{name: "unit topics", code: 311},
		{name: "topics with a unit subscription", code: 312},
		{name: "other topics with a unit subscription", code: 313},
		{name: "member group", code: 901, fields: object{"clusterName": "$cluster", "brokerName": "$broker"}},
		{name: "unknown member group", code: 901, fields: object{"clusterName": "$cluster", "brokerName": "$newName"}},
		{name: "delete a route", code: 216, fields: object{"topic": "$ownTopic", "clusterName": "$cluster"}},
		putEntry.with("namespace", "$newName"),
		{name: "get an entry", code: 101, same: []string{"value"}, fields: entry},
		{name: "get an unknown entry", code: 101, fields: changed(entry, "key", "$newName")},
		{name: "list entries", code: 219, fields: object{"namespace": "shop"}},
		{name: "list an unknown namespace", code: 219, fields: object{"namespace": "$newName"}},
		{name: "delete an unknown entry", code: 102, fields: changed(entry, "key", "$newName")},
		{name: "wipe the write permission of an unknown broker", code: 205, fields: object{"brokerName": "$newName"}},
		{name: "add the write permission", code: 327, fields: object{"brokerName": "$broker"}},
		{name: "NameServer config", code: 319},
		{name: "update NameServer config", code: 318, body: "orderMessageEnable=false\n"},
	}
	for i := range requests {
		requests[i].toNameServer = true
	}
	return requests
}
