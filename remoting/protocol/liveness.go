package protocol

import "time"

// SilenceMax is how long a gRPC consumer may send no request to any proxy and still count as live.
const SilenceMax = 45 * time.Second

// Header fields between raftmq's proxy and its brokers. Other brokers ignore them.
const (
	// FieldSilent marks a request that a proxy sends about a consumer that has been silent for SilenceMax. In
	// UNREGISTER_CLIENT it says that the consumer may return. In GET_CONSUMER_LIST_BY_GROUP it says that the sender does
	// not expect to be listed.
	FieldSilent = "raftmq.silent"
	// FieldHolderDied in CHANGE_MESSAGE_INVISIBLETIME says that the consumer has died with the message. The broker then
	// decides whether the delivery counts.
	FieldHolderDied = "raftmq.holderDied"
	// FieldHolderStalled in the same request is how many messages the consumer holds, if it has finished none for
	// StallTime. The broker records an event.
	FieldHolderStalled = "raftmq.holderStalled"
	// FieldFull in a heartbeat says that a gRPC push consumer has slow jobs, and holds as many as it may.
	FieldFull = "raftmq.full"
	// FieldSuspects in the response to a pop lists the messages with which consumers have died repeatedly, by their
	// positions in the body, from 0 and separated by commas.
	FieldSuspects = "raftmq.suspects"
	// FieldLeaderless in the response to CHECK_CLIENT_CONFIG, with which a proxy pings a member, says that the member
	// knows no leader.
	FieldLeaderless = "raftmq.leaderless"
)

// PropertyHeld in a ConsumerRunningInfo is how many messages a gRPC push consumer has received and not finished.
const PropertyHeld = "PROP_HELD_MESSAGES"

// StallTime is how long a gRPC push consumer may hold messages and finish none before that is reported.
const StallTime = 5 * time.Minute
