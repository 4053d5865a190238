package produce

import (
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
)

// inheritedBytesMax bounds what the header of a batch adds to all its messages together.
const inheritedBytesMax = 4 << 20

// inheritHeader gives each message of a batch the user properties of the header that it lacks. Java clients encode the
// messages before their send hooks run, so a trace context or a tenant is only in the header.
func (d *draft) inheritHeader(parts []message.BatchPart) error {
	if d.intent.isCopy() { // its header repeats the properties of its first message
		return nil
	}

	var shared []message.KeyValue
	for name, value := range message.Properties(d.header.Properties) {
		if !message.IsSystemProperty(name) {
			shared = append(shared, message.KeyValue{Name: name, Value: value})
		}
	}
	if shared == nil {
		return nil
	}
	if size := len(message.EncodeProperties(shared...)); size > inheritedBytesMax/len(parts) {
		return rpc.Refuse(rpc.ErrIllegalMessage, "the header of the batch adds %d bytes of properties to each of %d messages, and the limit is %d in all; "+
			"send smaller batches", size, len(parts), inheritedBytesMax)
	}

	own := map[string]bool{}
	var inherited []byte
	for i := range parts {
		clear(own)
		for name := range message.Properties(parts[i].Properties) {
			own[name] = true
		}
		inherited = inherited[:0]
		for _, p := range shared {
			if !own[p.Name] {
				inherited = message.AppendProperty(inherited, p.Name, p.Value)
			}
		}
		parts[i].Properties = string(inherited) + parts[i].Properties
	}
	return nil
}

// withoutInherited removes the properties that a message may have from the header of its batch. Send hooks run for each
// attempt, so these properties differ between the attempts of one send.
func (d *draft) withoutInherited(properties map[string]string) map[string]string {
	if d.Batch == nil || d.intent.isCopy() {
		return properties
	}
	for name := range message.Properties(d.header.Properties) {
		if !message.IsSystemProperty(name) {
			delete(properties, name)
		}
	}
	return properties
}
