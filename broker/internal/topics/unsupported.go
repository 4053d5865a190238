package topics

// Reasons for refusing the RocketMQ features that this broker lacks, whether a message property, a topic attribute or a
// consumer group setting asks for them.
const (
	NoBatchQueues = "batch consume queues are not supported"
)
