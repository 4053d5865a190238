package topics

// Reasons for refusing the RocketMQ features that this broker lacks, whether a message property, a topic attribute or a consumer group setting asks for them.
const (
	NoBatchQueues = "batch consume queues are not supported"
)

// AttributeType is the topic attribute that names the type of its messages, such as NORMAL or FIFO.
const AttributeType = "message.type"
