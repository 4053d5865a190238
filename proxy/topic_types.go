package proxy

import (
	"context"
	"slices"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// everyType lists the message types that a topic without a declared type accepts: topics of RocketMQ 4 have messages of
// all kinds.
var everyType = []pb.MessageType{pb.MessageType_NORMAL, pb.MessageType_FIFO, pb.MessageType_DELAY, pb.MessageType_TRANSACTION}

// askTypes asks a broker which messages a topic takes.
func (p *Proxy) askTypes(ctx context.Context, topic string) ([]pb.MessageType, error) {
	route, err := p.client.Route(ctx, topic)
	if err != nil || len(route.Brokers) == 0 {
		return nil, err
	}
	resp, err := p.own.brokers.invoke(ctx, route.Brokers[0].Name, command(protocol.CodeGetTopicConfig, &protocol.TopicHeader{Topic: topic}, nil))
	if err != nil {
		return nil, err
	}
	var config protocol.TopicConfig
	if err := config.Decode(resp.Body); err != nil {
		return nil, err
	}
	return typesOf(config.Attributes[topicattr.AttributeType]), nil
}

func typesOf(attribute string) []pb.MessageType {
	if attribute == topicattr.TypePriority { // a normal message gets the lowest priority. Node's client declares a message with priority 0 as normal
		return []pb.MessageType{pb.MessageType_PRIORITY, pb.MessageType_NORMAL}
	}
	if only := pb.MessageType(pb.MessageType_value[attribute]); only != pb.MessageType_MESSAGE_TYPE_UNSPECIFIED {
		return []pb.MessageType{only}
	}
	return everyType
}

// checkType refuses a message that its topic does not take.
func (v *sendValidator) checkType(ctx context.Context, topic string, is pb.MessageType) error {
	if message.IsRetryTopic(topic) || message.IsDLQTopic(topic) {
		return nil
	}
	takes := v.types.of(ctx, topic)
	if slices.Contains(takes, is) || (is == pb.MessageType_PRIORITY && len(takes) == len(everyType)) {
		return nil
	}
	return convert.Refuse(pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "the message is of type %v, topic %s takes %v only (attribute %s)",
		is, topic, takes, topicattr.AttributeType)
}

// command is a request to a broker.
func command(code int32, header protocol.Header, body []byte) *remoting.Command {
	return &remoting.Command{Code: code, Ext: header.AppendFields(make(protocol.Fields, 0, fieldsUsual)), Body: body}
}

// askGroup asks a broker how a consumer group consumes. All brokers know the same.
func (p *Proxy) askGroup(ctx context.Context, group string) (protocol.SubscriptionGroupConfig, error) {
	config := protocol.DefaultSubscriptionGroupConfig(group)
	broker, err := p.directory.any(ctx)
	if err != nil {
		return config, err
	}
	resp, err := p.own.brokers.invoke(ctx, broker, command(protocol.CodeGetSubscriptionGroupConfig, &protocol.GroupHeader{Group: group}, nil))
	switch {
	case client.IsCode(err, protocol.SubscriptionGroupNotExist):
		return config, nil // its first consumer makes it
	case err != nil:
		return config, err
	}
	return config, config.Decode(resp.Body)
}
