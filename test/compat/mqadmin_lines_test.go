package compat

// besides are commands that both tools run. The words in capitals stand for what the test made. SIDE is another name
// for each tool, so that a later command compares the effects. Each command can be repeated.
const besides = `clusterList
clusterList -m
brokerStatus -b LEADER
getBrokerConfig -b LEADER
getNamesrvConfig
topicList
topicList -c
topicRoute -t TOPIC
topicRoute -t TOPIC -l
topicStatus -t TOPIC
topicClusterList -t TOPIC
allocateMQ -t TOPIC -i 10.0.0.1,10.0.0.2,10.0.0.3
statsAll -t TOPIC
queryCq -t TOPIC -q 0 -i 0 -c 2 -b LEADER
queryCq -t TOPIC -q 0 -i 1 -c 1 -b LEADER -g GROUP
consumerProgress -g GROUP
consumerProgress -g GROUP -t TOPIC
consumerProgress -g GROUP -s true
consumerProgress
consumerConnection -g GROUP
consumerConnection -g GROUP -b LEADER
consumerStatus -g GROUP -i CLIENT
getConsumerConfig -g GROUP
producer -b LEADER
brokerConsumeStats -b LEADER
queryMsgById -i OFFSETID -t TOPIC
queryMsgById -i UNIQUEID -t TOPIC -f GBK
queryMsgByKey -t TOPIC -k key-1
queryMsgByUniqueKey -t TOPIC -i UNIQUEID
queryMsgByOffset -t TOPIC -b BROKER -i 0 -o 0
printMsg -t TOPIC
printMsg --topic TOPIC -s TagB -c GBK
printMsg -t TOPIC -b BETWEEN -d false
printMsgByQueue -t TOPIC -a BROKER -i 0 -p true -d true -f true
consumeMessage -t TOPIC -b BROKER -i 0 -o 0 -c 2
haStatus -b LEADER
haStatus -b FOLLOWER
getBrokerEpoch -b BROKER
getControllerMetaData -a FOLLOWER
getSyncStateSet -a LEADER -b BROKER
updateKvConfig -s SPACE -k k -v v
deleteKvConfig -s SPACE -k k
updateOrderConf -t TOPIC -m put -v BROKER:2
updateOrderConf -t TOPIC -m get
updateOrderConf -t TOPIC -m delete
wipeWritePerm -b BROKER
addWritePerm -b BROKER
updateTopic -c DefaultCluster -t TOPIC -r 2 -w 2
updateTopicPerm -c DefaultCluster -t TOPIC -p 6
updateTopicList -c DefaultCluster -f TOPICS
updateSubGroup -c DefaultCluster -g SIDE -p {"type":"EXPONENTIAL","exponentialRetryPolicy":{"initial":7,"max":90,"multiplier":3}}
getConsumerConfig -g SIDE
updateSubGroupList -c DefaultCluster -f GROUPS
setConsumeMode -c DefaultCluster -t TOPIC -g GROUP -m PULL
setConsumeMode -b LEADER -t TOPIC -g GROUP -m PULL -q 0
updateBrokerConfig -b LEADER -k fileReservedTime -v 72
updateNamesrvConfig -k listenPort -v 1
cleanExpiredCQ -b LEADER
cleanUnusedTopic -b LEADER
deleteExpiredCommitLog -b LEADER
cloneGroupOffset -s GROUP -d OTHER -t TOPIC
skipAccumulatedMessage -g OTHER -t TOPIC
resetOffsetByTime -g OTHER -t TOPIC -s now
resetOffsetByTime -g OTHER -t TOPIC -s now -b LEADER -q 0 -o 1
sendMessage -t SENT -p hello
checkMsgSendRT -t SENT -a 2
sendMsgStatus -b BROKER -c 1
exportMetadata -c DefaultCluster -f FOLDER
exportConfigs -c DefaultCluster -f FOLDER
exportMetrics -c DefaultCluster -f FOLDER
electMaster -a LEADER -b 0 -bn BROKER -c DefaultCluster
deleteSubGroup -c DefaultCluster -g GONE
deleteTopic -c DefaultCluster -t GONE`

// moreBesides have the remaining commands and options.
const moreBesides = `clusterList -c DefaultCluster
brokerStatus -c DefaultCluster
getBrokerConfig -c DefaultCluster
brokerConsumeStats -b LEADER -t 9000 -l 1 -o false
cleanExpiredCQ -c DefaultCluster
cleanUnusedTopic -c DefaultCluster
deleteExpiredCommitLog -c DefaultCluster
haStatus -c DefaultCluster
getBrokerEpoch -c DefaultCluster
getSyncStateSet -a LEADER -c DefaultCluster
updateBrokerConfig -c DefaultCluster -k fileReservedTime -v 72 -a true
topicStatus -t TOPIC -c DefaultCluster
statsAll -a -t TOPIC
consumerProgress -g GROUP -t TOPIC -c DefaultCluster
consumerStatus -g GROUP -i CLIENT -b LEADER -s
producerConnection -g PRODUCERS -t TOPIC
queryMsgById -t TOPIC -i OFFSETID -g GROUP -d CLIENT -c DefaultCluster
queryMsgByUniqueKey -t TOPIC -i UNIQUEID -g GROUP -d CLIENT
queryMsgByUniqueKey -t TOPIC -i UNIQUEID -a -s 1 -e BETWEEN -c DefaultCluster
queryMsgByKey -t TOPIC -k both -b BETWEEN -p K -c DefaultCluster
queryMsgByKey -t TOPIC -k both -e BETWEEN
queryMsgByKey -t TOPIC -k both -m 1
queryMsgByOffset -t %LMQ%light -r SENT -b BROKER -i 0 -o 0 -f GBK
printMsg -t TOPIC -e 1
printMsgByQueue -t TOPIC -a BROKER -i 0 -p true -d true -s TagB -c GBK
printMsgByQueue -t TOPIC -a BROKER -i 0 -p true -b BETWEEN
printMsgByQueue -t TOPIC -a BROKER -i 0 -p true -e 1
consumeMessage -t TOPIC -g OTHER -s BETWEEN -e LATER
updateTopic -b LEADER -t SIDE -r 3 -w 2 -p 4 -o false -u true -s true -a +message.type=NORMAL
updateTopicPerm -b LEADER -t SIDE -p 6
topicRoute -t SIDE
sendMessage -t SIDE -p hello -k key -c tag -b BROKER -i 1 -m true
queryMsgTraceById -i TRACED -t RMQ_SYS_TRACE_TOPIC -b 1 -e 9999999999999 -c 5
topicStatus -t SIDE
queryMsgById -t SENT -i light-id -s true -u unit
checkMsgSendRT -t SENT -a 2 -s 10
sendMsgStatus -b BROKER -c 1 -s 10
updateStaticTopic -c DefaultCluster -t static-SIDE -qn 2
updateStaticTopic -b BROKER -t static-SIDE -qn 3
topicStatus -t static-SIDE
updateTopicList -b LEADER -f TOPICS
updateSubGroupList -b LEADER -f GROUPS
updateSubGroup -b LEADER -g all-SIDE -s false -m true -d true -o true -q 2 -r 3 -i 1 -w 2 -a false --attributes +priority.factor=5
getConsumerConfig -g all-SIDE
updateSubGroup -b LEADER -g SIDE -p {"type":"CUSTOMIZED","customizedRetryPolicy":{"next":[1000,2000]}}
getConsumerConfig -g SIDE
cloneGroupOffset -s GROUP -d SIDE -t TOPIC -o true
consumerProgress -g SIDE -t TOPIC
resetOffsetByTime -g SIDE -t TOPIC -s BETWEEN -f true --cluster DefaultCluster
consumerProgress -g SIDE -t TOPIC
skipAccumulatedMessage -g SIDE -t TOPIC -f true -c DefaultCluster
deleteSubGroup -b LEADER -g SIDE -r true
exportMetadata -b LEADER -f FOLDER -t -s
exportMetadata -b LEADER -f FOLDER -g
createUser -c DefaultCluster -u SIDE -p example-password -t Super
createUser -b LEADER -u SIDE-2 -p example-password
updateUser -c DefaultCluster -u SIDE -t Normal
updateUser -b LEADER -u SIDE-2 -s disable
updateUser -b LEADER -u SIDE -p another-password
getUser -b LEADER -u SIDE
getUser -c DefaultCluster -u SIDE-2
listUser -b LEADER -f SIDE
listUser -c DefaultCluster -f SIDE
createAcl -c DefaultCluster -s User:SIDE -r Topic:a,Group:b -a Sub -d Allow -i 10.0.0.0/8
createAcl -b LEADER -s User:SIDE -r Topic:c -a Pub,Sub -d Allow
updateAcl -b LEADER -s User:SIDE -r Topic:a -a Pub -d Deny -i 10.1.0.0/16
updateAcl -c DefaultCluster -s User:SIDE -r Topic:d -a Pub -d Deny
getAcl -b LEADER -s User:SIDE
deleteAcl -b LEADER -s User:SIDE -r Topic:d
getAcl -c DefaultCluster -s User:SIDE
listAcl -b LEADER -s User:SIDE -r Topic:a
listAcl -c DefaultCluster -s User:SIDE
copyAcl -f LEADER -t FOLLOWER -s User:SIDE
deleteAcl -c DefaultCluster -s User:SIDE
deleteUser -b LEADER -u SIDE
deleteUser -c DefaultCluster -u SIDE-2`

// notRun has the options that are compared by name only: those with which a command never ends, and those of copyUser,
// whose source must return passwords. RocketMQ's printMsg -l fails before it asks a broker, so only ours runs.
const notRun = `^(clusterRT .*|(clusterList|haStatus|getBrokerEpoch|getSyncStateSet) -i|copyUser .*|printMsg -l)$`

// conclusions are what both tools must print, whichever member leads. The outputs of the two agree even if the broker
// misleads both.
var conclusions = map[string]string{
	"queryMsgById -t TOPIC -i OFFSETID":                    "consumerGroup=GROUP, trackType=CONSUMED,",
	"queryMsgByUniqueKey -t TOPIC -i UNIQUEID":             "consumerGroup=GROUP, trackType=CONSUMED,",
	"queryMsgByOffset -t TOPIC -b BROKER -i 0 -o 0":        "consumerGroup=GROUP, trackType=CONSUMED,",
	"queryMsgByOffset -t TOPIC -b BROKER -i 0 -o 1":        "consumerGroup=OTHER, trackType=NOT_ONLINE,",
	"queryMsgById -t TOPIC -i UNIQUEID -g GROUP -d CLIENT": "consumeResult=CR_SUCCESS",
	"queryMsgByKey -t TOPIC -k key-1":                      "UNIQUEID",
	"consumerProgress -g GROUP":                            "Consume Diff Total: 0",
	"consumerConnection -g GROUP":                          "CLIENT",
}

// differences has every way in which the outputs may differ. What a pattern matches is removed from both.
// docs/commands.md must name the commands.
var differences = []struct{ commands, pattern string }{
	{"queryMsgById queryMsgByUniqueKey queryMsgByOffset", `^Message Body Path:.*|^Message Body: +正文.*|WARN: No Consumer`},
	{"queryMsgByUniqueKey", `^OffsetID:.*`},
	{"printMsg printMsgByQueue consumeMessage", `(storeSize|bodyCRC|preparedTransactionOffset)=\d+, |toString\(\)=Message\{topic='[^']*', |, body=\[.*'\}`},
	{"printMsg printMsgByQueue consumeMessage queryMsgByOffset", `M(IN|AX)_OFFSET=\d+, |, M(IN|AX)_OFFSET=\d+\b`},
	{"consumeMessage", `^Consume ok$|^.* print msg finished\..*`},
	{"queryMsgByKey", `#IndexKey|\d+@\S+@K@\S+`},
	{"sendMsgStatus queryMsgById", `, recallHandle=null`},
	{"resetOffsetByTime", `^(start reset|rollback) consumer offset by specified.*`},
	{"producerConnection", `^#.*|^\d{4} |:\d+ `},
	{"topicRoute", `,\s*\{\s*("brokerAddrs":\{[^}]*\},\s*)?"brokerName":"~[^}]*\}|[" ]|^Total:.*`},
	{"sendMessage checkMsgSendRT sendMsgStatus queryMsgById", `~\d+|~|queue(Id|Offset)=\d+`},
	{"sendMessage checkMsgSendRT", ` \d+( |$)`},
	{"allocateMQ", `"queueId":\d+`},
	{"brokerStatus", `\d`},
	{"getBrokerConfig", `My Master: [\d.:]+=====`},
	{"updateBrokerConfig", `[\d.:]+(\nupdate broker config success, [\d.:]+)*`},
	{"consumerStatus", `^#(Consumer Pop Detail|User Consume Info)#(\n#Topic.*)?|^#Consumer jstack#(?s:.*)`},
	{"updateTopic", `^(unchanged|created with .*)$`},
	{"updateTopicPerm", `^TopicConfig .*`},
	{"updateSubGroup", `^SubscriptionGroupConfig.*`}, // getConsumerConfig compares the result
	{"updateTopicList updateSubGroupList", `usage: (?s:.*)`},
	{"updateNamesrvConfig", `\A(?s:.*)(CODE: 16 +DESC|code 16): |configuration file(?s:.*)`},
	{"deleteSubGroup", `^delete topic .*`},
	{"updateStaticTopic", `^The (old|new) mapping data is written .*|^static topic .*`}, // topicStatus compares the result
	{"topicStatus", `^__syslo__global__ .*`},
	{"updateSubGroupList", `subscription `},
	{"createUser updateUser deleteUser createAcl updateAcl deleteAcl", `[\d.:]+ success\.(\n.* success\.)*`},
	{"getUser listUser", ` (null|-) `},
	{"getAcl listAcl", `[\[\]]`},
	{"listUser", `^get user from .*`},
}
