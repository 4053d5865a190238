package message

// IsSystemProperty reports whether brokers or client libraries give a meaning to a property. All others belong to the
// application.
func IsSystemProperty(name string) bool {
	switch name {
	case PropertyKeys, PropertyTags, PropertyWait, PropertyUniqueKey, PropertyCluster, PropertyRegion, PropertyTraceOn, PropertyShardingKey,
		PropertyDelay, PropertyTimerDelaySec, PropertyTimerDelayMillis, PropertyTimerDeliverMillis, PropertyTimerOutMillis,
		PropertyTimerDeleteKey, PropertyStartDeliverTime, PropertyRealTopic, PropertyRealQueueID,
		PropertyTransaction, PropertyTransactionID, PropertyProducerGroup, PropertyCheckImmunitySecond, PropertyONSCheckImmunity,
		PropertyRetryTopic, PropertyOriginMessageID, PropertyReconsumeTime, PropertyMaxReconsumeTimes, PropertyPopCheckpoint,
		PropertyDeadLetter, PropertyDLQOriginTopic, PropertyDLQOriginMessageID, PropertyUnverifiedOrigin,
		PropertyMessageType, PropertyCorrelationID, PropertyReplyToClient, PropertyPushReplyTime,
		PropertyPriority, PropertyInnerNum, PropertyLiteTopic, PropertyMultiDispatch, PropertyMirroredFrom,
		"MIGRATED_AGAIN_FROM", "INNER_MULTI_QUEUE_OFFSET", "__RESERVED_LIGHT_QUEUES", "TOMBSTONE":
		return true
	}
	return false
}
