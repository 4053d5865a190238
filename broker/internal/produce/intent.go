package produce

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// intent says what a send is for. It is decided once, by decideIntent, and nothing else looks at what the client
// claims.
type intent uint8

const (
	publish   intent = iota // a new message, even if it has the properties of one that its producer has received
	retry                   // a consumer passes a message on to its retry or dead-letter topic
	resend                  // `raftmq dlq resend` or the console sends a dead letter again
	migration               // `raftmq migrate` copies a message from another cluster
)

// isCopy reports whether a broker has accepted the message before. Its instructions were meant for that first send,
// and refusing them now would strand it.
func (i intent) isCopy() bool { return i != publish }

// decideIntent grants what the producer group and the mark of a send claim only to a user who may run that command.
func (s *sender) decideIntent(d *draft) intent {
	switch {
	case d.claimsMigration() && s.permits(d, d.header.Topic, access.Create|access.Update):
		return migration
	case d.resentFrom() != "" && s.permits(d, d.resentFrom(), access.Sub):
		return resend
	case msginfo.IsGroupTopic(d.header.Topic):
		return retry
	}
	return publish
}

func (s *sender) permits(d *draft, topic string, actions access.Action) bool {
	return !s.auth.Check(d.r.Account, d.r.Client.Addr(), rpc.TopicResource(topic), actions).Denied()
}

// claimsMigration is the NeedsAdmin of sends. `raftmq migrate` cannot run without admin requests. `raftmq dlq resend`
// can, and without authorization anybody may read dead letters.
func claimsMigration(ext protocol.Fields) bool {
	if !slices.ContainsFunc(ext, func(f protocol.Field) bool { return f.Value == topicattr.MigrationProducer }) {
		return false
	}
	var d draft
	return d.header.Decode(ext) == nil && d.claimsMigration()
}

func (d *draft) claimsMigration() bool {
	return d.mark(topicattr.MigrationProducer, message.PropertyMirroredFrom) != ""
}

// withoutFalseMark removes a MIGRATED_FROM that names the topic of the send, unless `raftmq migrate` sends it. That
// command would take the message for one of its copies, and move consumer groups past it. Its user is one who may
// record its progress.
func (s *sender) withoutFalseMark(d *draft, properties, mark string) string {
	if topic, _, named := strings.Cut(mark, "@"); !named || topic != d.header.Topic || d.intent == migration {
		return properties
	}
	if d.claimsMigration() && !s.auth.Check(d.r.Account, d.r.Client.Addr(), rpc.GroupResource(topicattr.MigrationProducer), access.Sub).Denied() {
		return properties
	}
	return message.RemoveProperty(properties, message.PropertyMirroredFrom)
}

// resentFrom returns the dead-letter topic from which the send claims to come, or "".
func (d *draft) resentFrom() string {
	if group, _, ok := strings.Cut(d.mark(deadletter.ProducerGroup, message.PropertyDeadLetter), "/"); ok {
		return message.DLQTopic(group)
	}
	return ""
}

// mark returns a property of a send by the given producer group, and "" for any other send.
func (d *draft) mark(producerGroup, property string) (value string) {
	if d.header.ProducerGroup == producerGroup {
		value, _ = message.Property(d.header.Properties, property)
	}
	return value
}

// freesDisk reports whether a send may use the reserve of a full disk. The consumer group that holds the oldest log may
// be unable to go on until its dead letter is stored, and an operator resends dead letters before purging them.
func (s *sender) freesDisk(d *draft) bool {
	if d.intent == resend {
		return s.permits(d, d.resentFrom(), access.Delete) && (s.auth.AuthorizationEnabled() || s.isAdministrator(d.r))
	}
	return d.intent == retry && d.Topic.Name == message.DLQTopic(s.holderGroup())
}
