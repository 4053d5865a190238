package differences

import (
	"encoding/binary"
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
)

// The requests of producers and consumers, as the Java client writes them.
var (
	topicRoute  = request{name: "route", code: 105, toNameServer: true, fields: object{"topic": "orders"}}
	clusterInfo = request{name: "cluster", code: 106, toNameServer: true}

	// A malformed consumer can spoil its group in RocketMQ, so each probe has a new one.
	heartbeat         = request{name: "heartbeat", code: 34, body: heartbeatOf("10.0.0.2@2", "$newGroup")}
	consumerHeartbeat = request{name: "heartbeat", code: 34, fromConsumer: true, body: heartbeatOf("10.0.0.1@1", "billing")}

	send = request{name: "send", code: 310, body: "text", fields: object{
		"a": "shop", "b": "orders", "c": "TBW102", "d": 4, "e": 1, "f": 0, "g": 1800000000000, "h": 0,
		"i": properties("UNIQ_KEY", "$key", "WAIT", "true"), "j": 0, "k": false, "l": 16, "m": false,
	}}
	sendV1 = request{name: "send V1", code: 10, body: "text", fields: object{
		"producerGroup": "shop", "topic": "orders", "defaultTopic": "TBW102", "defaultTopicQueueNums": 4, "queueId": 1, "sysFlag": 0,
		"bornTimestamp": 1800000000000, "flag": 0, "properties": properties("UNIQ_KEY", "$key"), "reconsumeTimes": 0,
		"unitMode": false, "maxReconsumeTimes": 16, "batch": false,
	}}
	sendBatch = request{name: "batch", code: 320, body: batchOf(""), fields: changed(send.fields, "m", true)}
	sendHalf  = send.with("e", 2).with("f", 4).with("i", properties("UNIQ_KEY", "$key", "TRAN_MSG", "true", "PGROUP", "shop"))

	endTransaction = request{name: "end transaction", code: 37, fields: object{
		"producerGroup": "shop", "tranStateTableOffset": "$halfOffset", "commitLogOffset": "$halfPosition", "commitOrRollback": 8,
		"fromTransactionCheck": false, "msgId": "$halfKey", "transactionId": "$halfKey",
	}}
	pull = request{name: "pull", code: 11, same: []string{"nextBeginOffset", "minOffset", "maxOffset", "suggestWhichBrokerId"}, fields: object{
		"consumerGroup": "billing", "topic": "orders", "queueId": 0, "queueOffset": 0, "maxMsgNums": 32, "sysFlag": 4, "commitOffset": 0,
		"suspendTimeoutMillis": 0, "subscription": "*", "subVersion": 0, "expressionType": "TAG",
	}}
	sendBack = request{name: "send back", code: 36, fields: object{
		"offset": "$position", "group": "$ownGroup", "delayLevel": 0, "originMsgId": "$firstKey", "originTopic": "orders", "unitMode": false,
		"maxReconsumeTimes": 16,
	}}
	queryByKey = request{name: "query", code: 12, fields: object{
		"topic": "orders", "key": "k1", "maxNum": 32, "beginTimestamp": 0, "endTimestamp": int64(1<<63 - 1), "_UNIQUE_KEY_QUERY": false,
	}}

	queue          = object{"topic": "orders", "queueId": 0}
	consumerOffset = request{name: "consumer offset", code: 14, same: []string{"offset"}, fields: changed(queue, "consumerGroup", "billing")}
	commit         = request{name: "commit", code: 15, fields: changed(consumerOffset.fields, "commitOffset", 1)}
	searchOffset   = request{name: "search offset", code: 29, same: []string{"offset"}, fields: changed(queue, "timestamp", 1)}
	maxOffset      = request{name: "max offset", code: 30, same: []string{"offset"}, fields: queue}
	minOffset      = request{name: "min offset", code: 31, same: []string{"offset"}, fields: queue}
	earliestTime   = request{name: "earliest time", code: 32, fields: queue}

	lock = request{name: "lock", code: 41, body: object{
		"consumerGroup": "$newGroup", "clientId": "10.0.0.2@2", "mqSet": []any{object{"topic": "orders", "brokerName": "$broker", "queueId": 0}},
	}}
)

func heartbeatOf(client, group string) object {
	return object{
		"clientID":        client,
		"producerDataSet": []any{object{"groupName": "shop"}},
		"consumerDataSet": []any{object{
			"groupName": group, "consumeType": "CONSUME_PASSIVELY", "messageModel": "CLUSTERING", "consumeFromWhere": "CONSUME_FROM_LAST_OFFSET",
			"unitMode": false,
			"subscriptionDataSet": []any{object{
				"classFilterMode": false, "topic": "orders", "subString": "A", "tagsSet": []any{"A"}, "codeSet": []any{65},
				"subVersion": 1800000000000, "expressionType": "TAG",
			}},
		}},
	}
}

// batchOf returns a batch of two messages with these properties.
func batchOf(properties string) string {
	batch := message.AppendBatchPart(nil, message.BatchPart{Properties: properties, Body: []byte("one")})
	return string(message.AppendBatchPart(batch, message.BatchPart{Properties: properties, Body: []byte("two")}))
}

// batchWithSize returns a batch of one message whose size field is off by so many bytes.
func batchWithSize(off int) string {
	batch := message.AppendBatchPart(nil, message.BatchPart{Body: []byte("one")})
	binary.BigEndian.PutUint32(batch, uint32(len(batch)+off))
	return string(batch)
}

func clientRequests() []request {
	return []request{
		topicRoute, clusterInfo, heartbeat, send, sendV1, sendBatch, endTransaction, pull, sendBack, queryByKey,
		consumerOffset, commit, searchOffset, maxOffset, minOffset, earliestTime, lock,
		{name: "unlock", code: 42, body: lock.body},
		{name: "unregister", code: 35, fields: object{"clientID": "10.0.0.2@2", "producerGroup": "shop", "consumerGroup": "$newGroup"}},
		{name: "consumer list", code: 38, fromConsumer: true, fields: object{"consumerGroup": "billing"}},
		{name: "view", code: 33, fields: object{"topic": "orders", "offset": "$position"}},
	}
}

// withEach returns a probe for each value of a field.
func withEach(r request, field string, values ...any) (probes []request) {
	for _, value := range values {
		probes = append(probes, r.with(field, value).as("%s %.40q", field, toText(value)))
	}
	return probes
}

// unusualValues returns the probes whose fields are well-formed, but have values at or beyond the edge of what is
// valid.
func unusualValues() [][]request {
	long := strings.Repeat("x", 300)
	return [][]request{
		withEach(topicRoute, "topic", "TBW102", "%RETRY%billing", "%RETRY%$newGroup", "a.b", "SELF_TEST_TOPIC", "BenchmarkTest", "$cluster", "$broker"),
		withEach(send, "a", "a.b", "a b@c", long, "DEFAULT_PRODUCER", "CLIENT_INNER_PRODUCER"),
		withEach(send.with("e", 0), "b", "%RETRY%$ownGroup", "%RETRY%$newGroup", "%DLQ%$ownGroup", "%DLQ%$newGroup", "RMQ_SYS_TRACE_TOPIC"),
		withEach(send.with("b", "$newTopic").as("a new topic"), "c", "AUTO_CREATE_TOPIC_KEY", "orders"),
		withEach(send.with("b", "$newTopic").with("e", 0).as("a new topic"), "d", 0, 64),
		withEach(send.with("b", "$ownTopic"), "e", -1, 4, 99),
		withEach(send, "f", 1, 2, 8, 0x301),
		withEach(send, "g", 0, -1, 1800000000, int64(1800000000000000000)),
		withEach(send, "j", 3, 99),
		withEach(send, "l", 0, -1),
		withEach(send.readingBack(), "i",
			"TAGS\x01A\x02KEYS\x01k", "TAGS\x02a\x01b\x02", "\x02a\x01b", "a\x011\x02a\x012\x02", "a\x01b\x01c\x02", `{"TAGS":"A"}`,
			properties("TAGS", "", "KEYS", "", "UNIQ_KEY", ""), properties("DELAY", "0"), properties("DELAY", "-1"), properties("DELAY", ""),
			properties("WAIT", "false"), properties("TRAN_MSG", "false"), properties("UNIQ_KEY", "order-17"), properties("UNIQ_KEY", long),
			properties("TAGS", long), properties("a", strings.Repeat(long, 100)), properties("__SHARDINGKEY", "k"),
			properties("__STARTDELIVERTIME", "0"), properties("TIMER_DELIVER_MS", "1"),
			properties("MIN_OFFSET", "0", "REAL_TOPIC", "other", "REAL_QID", "3", "RETRY_TOPIC", "other", "RECONSUME_TIME", "1")),
		withEach(sendHalf.as("a half message"), "i", properties("TRAN_MSG", "true", "PGROUP", "shop"), properties("TRAN_MSG", "true", "UNIQ_KEY", "$key")),
		withEach(sendBatch.readingBack(), "m", true, "True", "1", false),
		withEach(sendBatch.readingBack(), "i", properties("DELAY", "0"), properties("TAGS", "A", "a", "b")),
		{
			send.withBody("").as("an empty body"),
			send.with("more", verbatim{object{"a": 1}}).as("a field that is an object"),
			sendV1.with("batch", true).withBody(batchOf("")).readingBack().as("as a batch"),
			sendV1.with("batch", "1").withBody(batchOf("")).readingBack().as("as a batch of a C++ client"),
			sendBatch.withBody(batchWithSize(-4)).readingBack().as("sizes as EMQX counts them"),
			sendBatch.withBody(batchWithSize(-25)).readingBack().as("size 0"),
			sendBatch.withBody(batchOf(properties("DELAY", "0"))).readingBack().as("delay level 0"),
			sendBatch.withBody(batchOf(properties("DELAY", "1"))).readingBack().as("delay level 1"),
			sendBatch.withBody(batchOf("TAGS\x01A")).readingBack().as("no last separator"),
			sendBatch.withBody(string(message.AppendBatchPart(nil, message.BatchPart{})) + batchOf("")).readingBack().as("an empty message"),
		},
		withEach(pull, "maxMsgNums", 0, -1, 1, 100000),
		withEach(pull.with("consumerGroup", "$newGroup"), "queueOffset", -1, -2, 2, 3, 99),
		withEach(pull.as("with a consumer offset"), "queueOffset", -1),
		withEach(pull, "queueId", 4, -1),
		withEach(pull, "sysFlag", 0, 12, 20),
		withEach(pull, "subscription", "A", "B", " A || B ", "A||", " ", "null", "*||A"),
		withEach(pull, "expressionType", "tag", "null"),
		withEach(pull, "consumerGroup", "TOOLS_CONSUMER", "DEFAULT_CONSUMER"),
		withEach(pull.with("consumerGroup", "$newGroup").with("sysFlag", 5), "commitOffset", -1),
		withEach(commit.with("consumerGroup", "$ownGroup"), "commitOffset", -1, 99),
		withEach(commit.with("consumerGroup", "$ownGroup"), "queueId", 9),
		withEach(consumerOffset, "topic", "idle", "%RETRY%billing"),
		withEach(searchOffset, "timestamp", 0, -1, int64(1800000000000000000)),
		withEach(searchOffset, "topic", "idle"),
		withEach(maxOffset, "queueId", 9),
		withEach(minOffset, "queueId", 9),
		withEach(earliestTime, "topic", "idle"),
		withEach(sendBack, "delayLevel", -1, 99),
		withEach(sendBack, "maxReconsumeTimes", -1, 0),
		withEach(sendBack, "originTopic", "other"),
		withEach(endTransaction, "commitOrRollback", 0, 12),
		withEach(endTransaction, "transactionId", "x"),
		withEach(queryByKey, "maxNum", 10000),
		withEach(queryByKey.with("key", "$firstKey").as("by id"), "_UNIQUE_KEY_QUERY", true, false, "1"),
		withEach(createTopic, "perm", 0, 2, 7),
		withEach(createTopic, "readQueueNums", 0, 8),
		withEach(createTopic, "writeQueueNums", 0, 8),
		withEach(createTopic, "topicFilterType", "MULTI_TAG"),
		withEach(createTopic, "attributes", "", "+message.type=NORMAL", "+message.type=FIFO"),
	}
}
