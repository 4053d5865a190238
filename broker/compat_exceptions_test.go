package broker

// compatExceptions is the section of docs/compat.md whose rows test/differences checks against a real RocketMQ.
const compatExceptions = `
## Exceptions

raftmq accepts what RocketMQ 5.5 accepts, unless that would lose or misread a message, or ignore an instruction. It also reads what RocketMQ reads in old and careless clients' requests, such as numbers in quotes. These are the exceptions:

| Request | raftmq's answer | Reason |
|---|---|---|
| A batch marked with 1 | Stores its messages | C++ clients up to 2.2.0 and the Python package rocketmq mark batches so. RocketMQ stores one unreadable message |
| A delay in a batch | 13 | RocketMQ delivers the messages at once |
| An empty message in a batch | 13 | Padding behind a batch reads as one. It could not be sent again from the dead letters, because a single message needs a body |
| A delivery time in the past | Stores a scheduled message, and delivers it at once | The send may repeat one that was scheduled, and de-duplication must find that |
| A send to the dead-letter queue of an unknown consumer group | 17 | No consumer group would show or resend the message |
| A pull from a negative offset | 21 with the consumer offset, or else the first message | RocketMQ makes the consumer group read the whole queue again |
| A pull of 0 or fewer messages | Returns up to 32, instead of 1 | The pull consumer for Go leaves the number to the broker |
| A subscription of only spaces | Matches every message | RocketMQ matches none, and the consumer offset moves past them |
| The consumer offset in an empty queue | 0, instead of 22 | After 22, a new consumer can start behind the first message |
| A commit that is negative, or for a queue that does not exist | 29 | The consumer group would forget its place, or skip the first messages of a queue that is added later |
| A consumer or a lock without a name | 29 | Consumers without a client id cannot share queues, and their locks would exclude nobody |
| A lock on a queue that does not exist | Leaves the queue out | Nothing could record the lock, so two ordered consumers could hold it |
| A message id with another topic | Returns the message, if the user may read its own topic | RocketMQ refuses it from 5.5.1 on, because it checks only the permission for the topic in the request |
| An admin request without a required field | 1, with the field's name | RocketMQ takes null or 0, so that a reset without a time replays everything. Its tools always send these fields |
| A setting that raftmq does not have | 16 | The setting would have no effect |
| A request that is [not supported](#not-supported) | 3 | It is about a part of RocketMQ that raftmq does not have |
| Broker ids | Quoted, except for rocketmq-client-go and lua-resty-rocketmq | Other programs can then use any JSON library. RocketMQ omits the quotes in cluster information, and in routes for clients before 4.9.4 |
| Fields about RocketMQ's internals | Leaves them out | Its tools do not need them. Without totalTopicNum and totalGroupNum, they take the first page for the whole list, which it is |
`
