package protocol

const (
	// RegisterContactField, in 103, says how other nodes reach the sender. A NameServer does not interpret it.
	RegisterContactField = "raftmqContact"
	// CodeContacts asks a raftmq NameServer for a JSON object with a key for each registered broker group. For those of
	// the cluster in the field clusterName, the value lists the RegisterContactField of the members. The request is
	// signed like a registration.
	CodeContacts int32 = 32_140
)
