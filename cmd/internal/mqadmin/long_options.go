package mqadmin

import "strings"

// longNames has the long name of each option in RocketMQ 5.5.
var longNames = map[string]string{
	"addWritePerm":           "b=brokerName",
	"allocateMQ":             "t=topic i=ipList",
	"brokerConsumeStats":     "b=brokerAddr t=timeoutMillis l=level o=order",
	"brokerStatus":           "b=brokerAddr c=clusterName",
	"checkMsgSendRT":         "t=topic a=amount s=size",
	"cleanExpiredCQ":         "b=brokerAddr c=cluster",
	"cleanUnusedTopic":       "b=brokerAddr c=cluster",
	"cloneGroupOffset":       "s=srcGroup d=destGroup t=topic o=offline",
	"clusterList":            "m=moreStats i=interval c=clusterName",
	"clusterRT":              "a=amount s=size c=cluster p=print m=machine i=interval",
	"consumeMessage":         "t=topic b=brokerName i=queueId o=offset g=consumerGroup s=beginTimestamp e=endTimestamp c=MessageNumber",
	"consumerConnection":     "g=consumerGroup b=brokerAddr",
	"consumerProgress":       "g=groupName t=topicName s=showClientIP c=cluster",
	"consumerStatus":         "g=consumerGroup i=clientId b=brokerAddr s=jstack",
	"copyAcl":                "f=fromBroker t=toBroker s=subjects",
	"copyUser":               "f=fromBroker t=toBroker u=usernames",
	"createAcl":              "c=clusterName b=brokerAddr s=subject r=resources a=actions i=sourceIp d=decision",
	"createUser":             "c=clusterName b=brokerAddr u=username p=password t=userType",
	"deleteAcl":              "c=clusterName b=brokerAddr s=subject r=resources",
	"deleteExpiredCommitLog": "b=brokerAddr c=cluster",
	"deleteKvConfig":         "s=namespace k=key",
	"deleteSubGroup":         "b=brokerAddr c=clusterName g=groupName r=removeOffset",
	"deleteTopic":            "t=topic c=clusterName",
	"deleteUser":             "c=clusterName b=brokerAddr u=username",
	"electMaster":            "a=controllerAddress b=brokerId bn=brokerName c=clusterName",
	"exportConfigs":          "c=clusterName f=filePath",
	"exportMetadata":         "c=clusterName b=brokerAddr f=filePath t=topic g=subscriptionGroup s=specialTopic",
	"exportMetrics":          "c=clusterName f=filePath",
	"getAcl":                 "b=brokerAddr c=clusterName s=subject",
	"getBrokerConfig":        "b=brokerAddr c=clusterName",
	"getBrokerEpoch":         "c=clusterName b=brokerName i=interval",
	"getConsumerConfig":      "g=groupName",
	"getControllerMetaData":  "a=controllerAddress",
	"getSyncStateSet":        "a=controllerAddress c=clusterName b=brokerName i=interval",
	"getUser":                "b=brokerAddr c=clusterName u=username",
	"haStatus":               "c=clusterName b=brokerAddr i=interval",
	"listAcl":                "b=brokerAddr c=clusterName s=subject r=resource",
	"listUser":               "b=brokerAddr c=clusterName f=filter",
	"printMsg":               "t=topic c=charsetName s=subExpression b=beginTimestamp e=endTimestamp d=printBody l=lmqParentTopic",
	"printMsgByQueue":        "t=topic a=brokerName i=queueId c=charsetName s=subExpression b=beginTimestamp e=endTimestamp p=print d=printBody f=calculate",
	"producer":               "b=broker",
	"producerConnection":     "g=producerGroup t=topic",
	"queryCq":                "t=topic q=queue i=index c=count b=broker g=consumer",
	"queryMsgById":           "t=topic i=msgId g=consumerGroup d=clientId s=sendMessage u=unitName f=bodyFormat c=cluster",
	"queryMsgByKey":          "t=topic k=msgKey b=beginTimestamp e=endTimestamp m=maxNum c=cluster p=keyType l=lastKey",
	"queryMsgByOffset":       "t=topic b=brokerName i=queueId o=offset f=bodyFormat r=routeTopic",
	"queryMsgByUniqueKey":    "i=msgId g=consumerGroup d=clientId t=topic a=showAll c=cluster s=startTime e=endTime",
	"queryMsgTraceById":      "i=msgId t=traceTopic b=beginTimestamp e=endTimestamp c=maxNum",
	"resetOffsetByTime":      "g=group t=topic s=timestamp f=force b=broker q=queue o=offset c=cluster",
	"sendMessage":            "t=topic p=body k=key c=tags b=broker i=qid m=msgTraceEnable",
	"sendMsgStatus":          "b=brokerName s=messageSize c=count",
	"setConsumeMode":         "b=brokerAddr c=clusterName t=topicName g=groupName m=mode q=popShareQueueNum",
	"skipAccumulatedMessage": "g=group t=topic f=force c=cluster",
	"statsAll":               "a=activeTopic t=topic",
	"topicClusterList":       "t=topic",
	"topicList":              "c=clusterModel",
	"topicRoute":             "t=topic l=list",
	"topicStatus":            "t=topic c=cluster",
	"updateAcl":              "c=clusterName b=brokerAddr s=subject r=resources a=actions d=decision i=sourceIp",
	"updateBrokerConfig":     "b=brokerAddr c=clusterName a=updateAllBroker k=key v=value",
	"updateKvConfig":         "s=namespace k=key v=value",
	"updateNamesrvConfig":    "k=key v=value",
	"updateOrderConf":        "t=topic v=orderConf m=method",
	"updateStaticTopic":      "c=clusters b=brokers t=topic qn=totalQueueNum mf=mapFile fr=forceReplace",
	"updateSubGroup": "b=brokerAddr c=clusterName g=groupName s=consumeEnable m=consumeFromMinEnable d=consumeBroadcastEnable " +
		"o=consumeMessageOrderly q=retryQueueNums r=retryMaxTimes p=groupRetryPolicy i=brokerId w=whichBrokerWhenConsumeSlowly a=notifyConsumerIdsChanged",
	"updateSubGroupList": "b=brokerAddr c=clusterName f=filename",
	"updateTopic":        "b=brokerAddr c=clusterName a=attributes t=topic r=readQueueNums w=writeQueueNums p=perm o=order u=unit s=hasUnitSub",
	"updateTopicList":    "b=brokerAddr c=clusterName f=filename",
	"updateTopicPerm":    "b=brokerAddr c=clusterName t=topic p=perm",
	"updateUser":         "c=clusterName b=brokerAddr u=username p=password t=userType s=userStatus",
	"wipeWritePerm":      "b=brokerName",
}

func (c *command) longNames() []string { return strings.Fields("n=namesrvAddr " + longNames[c.name]) }

// shortName returns the short name for a long one, or "". As in RocketMQ, a long name has one dash or two, and with two
// it may be cut to a unique prefix.
func (c *command) shortName(given string) string {
	var begun []string
	for _, names := range c.longNames() {
		short, long, _ := strings.Cut(names, "=")
		if given == "-"+long || given == "--"+long {
			return short
		}
		if len(given) > 2 && strings.HasPrefix("--"+long, given) {
			begun = append(begun, short)
		}
	}
	if len(begun) != 1 {
		return ""
	}
	return begun[0]
}

// unsupported has the options of RocketMQ that are refused, with the reason.
var unsupported = map[string]string{
	"queryMsgByKey -l":      "it continues a search in a RocksDB index; -e limits a search to older messages",
	"updateStaticTopic -mf": "there are no mapping files; repeat the command to complete an interrupted one",
	"updateStaticTopic -fr": "logical queues cannot be remapped",
}

// optionList is the part of the help that has a line for each option.
func (c *command) optionList() (list string) {
	for _, names := range c.longNames() {
		short, long, _ := strings.Cut(names, "=")
		list += "\n  -" + short + ", --" + long
		if why := unsupported[c.name+" -"+short]; why != "" {
			list += " is not supported: " + why
		}
	}
	return list
}
