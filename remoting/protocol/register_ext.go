package protocol

// Fields that a broker of ours adds to request 103. A NameServer of another make ignores them.
const (
	// RegisterGroupField is the UUID of the Raft group. With it a NameServer tells a new group under an old name from a stale leader.
	RegisterGroupField = "raftmqGroup"
	// RegisterTopicsField says what the topics of the body are: RegisterFull, all of the group, so that what is missing was
	// deleted; or RegisterChanged, only those that have changed since this leader's last registration. Absent: unknown.
	RegisterTopicsField = "raftmqTopics"
	RegisterFull        = "full"
	RegisterChanged     = "changed"
	// RegisterTableField names the topic table after this request, in whatever way the leaders of the group name its versions. A NameServer of ours answers
	// 322 with the name of the table that it has, "" if it has none, and with that says that it understands RegisterSinceField.
	RegisterTableField = "raftmqTable"
	// RegisterSinceField names the table to which the topics of a body with RegisterChanged are the difference, whoever leads. A NameServer that has another refuses
	// them with RefusedNeedFull.
	RegisterSinceField = "raftmqSince"
	// RegisterNodeField names the node of the sender, in 103, 104, 322 and 904, when all members of its group have one address. A NameServer that can tell them
	// apart answers 322 with the field; to another one only the leader registers.
	RegisterNodeField = "raftmqNode"
	// RegisterViewsField has the sender's addresses for the clients of some networks: "NETWORK=HOST:PORT", separated by ";".
	RegisterViewsField = "raftmqViews"
	// TopicDeleted stands in place of the read queues of a topic that is no more, in a body with RegisterSinceField.
	TopicDeleted = -1
	// RegisterMembersField is how many members the group has, dead ones included. RegisterDoorsField is in the answer: how many doors the NameServer shows of it.
	RegisterMembersField = "raftmqMembers"
	RegisterDoorsField   = "raftmqDoors"
	// attributeSysFlag is the topicSysFlag in the binary form of a body, which has no other place for it.
	attributeSysFlag = "topicSysFlag"
)

// AbsentGroupsField has the broker groups that a NameServer of ours expects and of which no member is registered, in its answer to 106: "CLUSTER/NAME", separated
// by ";".
const AbsentGroupsField = "raftmqAbsent"

// UnroutedGroupsField lists, in the same form, the broker groups whose topics the NameServer does not know because only
// their followers have registered.
const UnroutedGroupsField = "raftmqUnrouted"

// CreatingGroupsField lists, in the same form, the broker groups that are being created and are not registered yet. In
// a registration it has only their names, separated by commas.
const CreatingGroupsField = "raftmqCreating"

// PlannedGroupsField, in a registration, lists the other broker groups of the member's cluster file, which are not known
// to have served. A NameServer that has just started waits for them too, but tools are not told that they are missing.
const PlannedGroupsField = "raftmqPlanned"

// RegisterGroupCountField, in the responses to 103 and 904, is the number of broker groups that a NameServer without a
// cluster file has in its routes; 0 says nothing. A member repeats the last number in its registrations, so that it
// survives a restart of the NameServer.
const RegisterGroupCountField = "raftmqGroupCount"

// GroupCountUnknown is the RegisterGroupCountField of a member that was registered at a NameServer that told no number.
const GroupCountUnknown = -1

// SubscribersField, in request 300, restricts the answer to the consumer groups whose subscription the broker has recorded. In request 17, it says that the
// body is a GroupList of consumer groups that subscribe to the topic in other broker groups.
const SubscribersField = "raftmqSubscribers"

// UnmetRetentionField, in the answer to 351, is the topic's retention if the broker group cannot keep messages for that long, for example because its tier was
// turned off. A request 17 that copies the topic to another broker group repeats the field, so that this retention is accepted there too.
const UnmetRetentionField = "raftmqUnmetRetention"

// HideUnreadField with the value "true" lets an update of a topic remove read queues that have unread messages.
// Otherwise raftmq's brokers keep those.
const HideUnreadField = "raftmqHideUnread"

// AllGroupsField with the value "true" makes DELETE_TOPIC_IN_BROKER delete the topic in all broker groups that follow the cluster catalog, including those
// that are down. Only raftmq's brokers know it.
const AllGroupsField = "raftmqAllGroups"

// Fields with which DELETE_SUBSCRIPTIONGROUP also concerns the broker groups that are down. Only raftmq's brokers know them.
const (
	// DeletionField makes them delete the consumer group and its retry topic, and its offsets if the request says so. Its
	// value is random, and equal in the requests that one command sends to each broker group.
	DeletionField = "raftmqDeletion"
	// DeadLettersField is the name of the consumer group's dead-letter topic, if they are to delete that too.
	DeadLettersField = "raftmqDeadLetters"
)

// RegisterRefusedField says in the answer of a NameServer of ours why 103 or 904 was refused with code 1.
const (
	RegisterRefusedField = "raftmqRefused"
	RefusedNeedFull      = "needFull"      // changed topics of a leader whose full table is not known: send it
	RefusedStale         = "stale"         // somebody registered with a higher term: find out the role anew
	RefusedConflict      = "conflict"      // the name, the id or the address belongs to another broker
	RefusedFull          = "full"          // the route table is full
	RefusedUnknown       = "notRegistered" // a heartbeat of a member that is not registered: register
	RefusedUnsigned      = "unsigned"      // the NameServer has a secret, and the request no signature by it
	RefusedOlder         = "older"         // a later signature was seen; RegisterSequenceField has its sequence
	// RegisterSequenceField is the sequence to go on from.
	RegisterSequenceField = "raftmqSequence"
)
