package ingest

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
)

// Redeliver turns the stored message m into its next delivery through target, a retry or dead-letter topic. It records
// the original topic and message id, picks a queue, increments the reconsume count, and removes the delay level and the
// transaction state. host becomes the store host.
func Redeliver(m *message.Message, target *state.Topic, host netip.AddrPort) {
	p := message.RemoveProperty(m.Properties, message.PropertyDelay)
	p = message.SetProperty(p, message.PropertyRetryTopic, msginfo.OriginTopic(m))
	if origin, _ := message.Property(p, message.PropertyOriginMessageID); strings.TrimSpace(origin) == "" {
		p = message.SetProperty(p, message.PropertyOriginMessageID, message.OffsetID(m.StoreHost, m.PhysicalOffset))
	}
	m.Properties = message.SetProperty(p, message.PropertyWait, "false")
	m.Topic, m.QueueID = target.Name, 0
	if target.WriteQueues > 1 {
		m.QueueID = int32(uint64(m.PhysicalOffset) % uint64(target.WriteQueues))
	}
	m.SysFlag &^= message.MaskTransaction
	m.PreparedTransactionOffset = 0
	m.ReconsumeTimes++
	m.StoreHost = host
}

// ToDeadLetter rewrites the popped message m for the dead-letter topic. The properties that the broker adds are dropped
// if they would exceed message.PropertiesMax.
func ToDeadLetter(m *message.Message, target *state.Topic, host netip.AddrPort, deliveries int) {
	origin := msginfo.OriginTopic(m)
	id, ok := message.Property(m.Properties, message.PropertyUniqueKey)
	if !ok {
		id = message.OffsetID(m.StoreHost, m.PhysicalOffset)
	}
	original := msginfo.WithoutClaimedOrigin(m)
	Redeliver(m, target, host)
	m.ReconsumeTimes += int32(max(deliveries, 1)) - 1
	withOrigin := message.SetProperties(m.Properties, message.KeyValue{
		Name:  message.PropertyDLQOriginTopic,
		Value: origin,
	},
		message.KeyValue{Name: message.PropertyDLQOriginMessageID, Value: id})
	choices := []string{withOrigin, m.Properties, original}
	m.Properties = choices[slices.IndexFunc(choices, func(p string) bool { return len(p) <= message.PropertiesMax })]
}
