package produce

import (
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
)

// An instruction from a client is honoured or refused, never ignored. This file refuses the message properties on which
// RocketMQ acts and this broker does not. Package admin does the same for topic attributes and consumer group settings.
// docs/instructions.md lists them all, and a test compares that page with the code.

// checkInstructions refuses a message that asks for an unsupported feature. A copy is never refused, and its
// sent.CancelID is cleared.
func checkInstructions(purpose intent, properties string, sent *ingest.Properties, hasPriorities bool) error {
	if !sent.HasInstructions {
		return nil
	}
	if purpose.isCopy() {
		sent.CancelID = ""
		return nil
	}
	for name, value := range message.Properties(properties) {
		if hasPriorities && name == message.PropertyPriority {
			continue // chooseQueueByPriority checks it
		}
		if why := unsupportedProperty(name, value, properties, sent); why != "" {
			return rpc.Refuse(rpc.ErrIllegalMessage, "property %s is refused: %s", name, why)
		}
	}
	return nil
}

// unsupportedProperty returns the reason to refuse a property, or "". ingest.ScanProperties must set HasInstructions
// for each of these names.
func unsupportedProperty(name, value, properties string, sent *ingest.Properties) string {
	if strings.TrimSpace(value) == "" {
		return ""
	}
	switch name {
	case message.PropertyPriority: // RocketMQ ignores a priority that is negative or not a number, or is on a message of another type
		_, ordered := message.Property(properties, message.PropertyShardingKey)
		isOtherType := ordered || sent.Transaction || sent.Scheduled || sent.Delayed()
		if n, err := strconv.ParseInt(value, 10, 32); err == nil && n >= 0 && !isOtherType {
			return "only a topic of type PRIORITY has priorities; set the type with raftmq topic create --type PRIORITY, when every member runs a release that has it"
		}
	case message.PropertyInnerNum:
		return "a message cannot contain others; send them as an ordinary batch"
	}
	return ""
}
