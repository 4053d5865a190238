package produce

import (
	"cmp"
	"context"
	"crypto/rand"
	"strconv"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// SendMessage stores messages of one topic; clients send one at a time. Each has its own verdict.
//
// Source: SendMessageActivity.
func (p *Service) SendMessage(ctx context.Context, req *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	if err := p.checkSend(ctx, req.GetMessages()); err != nil {
		return nil, err
	}
	route, err := p.cluster.Routes.Route(ctx, req.Messages[0].GetTopic().GetName())
	if err != nil {
		return nil, err
	}
	s := session.Of(ctx)
	resp := &pb.SendMessageResponse{Entries: make([]*pb.SendResultEntry, 0, len(req.Messages))}
	for _, m := range req.Messages {
		entry, err := p.send(ctx, s, route, m)
		if err != nil {
			entry = &pb.SendResultEntry{Status: convert.StatusOf(err)}
		}
		resp.Entries = append(resp.Entries, entry)
		if resp.Status == nil {
			resp.Status = entry.Status
		} else if resp.Status.Code != entry.Status.Code {
			resp.Status = &pb.Status{Code: pb.Code_MULTIPLE_RESULTS, Message: "the messages had different results"}
		}
	}
	return resp, nil
}

// checkSend refuses a request whose messages cannot be stored.
func (p *Service) checkSend(ctx context.Context, messages []*pb.Message) error {
	if len(messages) == 0 {
		return convert.Refuse(pb.Code_MESSAGE_CORRUPTED, "no message to send")
	}
	topic := messages[0].GetTopic()
	if err := convert.CheckTopic(topic); err != nil {
		return err
	}
	limits := p.limits()
	for _, m := range messages {
		if m.GetTopic().GetName() != topic.GetName() {
			return convert.Refuse(pb.Code_MESSAGE_CORRUPTED, "topic in message is not same: a request may have messages of one topic only")
		}
		if err := limits.Check(m); err != nil {
			return err
		}
		if err := p.checkType(ctx, topic.GetName(), convert.TypeOf(m.SystemProperties)); err != nil {
			return err
		}
	}
	return nil
}

// storedCodes are the response codes other than success that also mean that a message is stored.
var storedCodes = []int32{protocol.FlushDiskTimeout, protocol.SlaveNotAvailable, protocol.FlushSlaveTimeout}

// sendID returns what, together with the message id, tells the attempts of one call from other calls. Every SDK makes
// a new message id for each call and keeps it for its retries, but the ids of two containers can be equal. A client id
// contains the time at which the client started, and is the same at every proxy. That of the Rust client does not, and
// that client never retries, so each of its calls gets an id of its own.
func sendID(s *session.Session) string {
	if s.Language == protocol.Rust {
		return rand.Text()
	}
	return s.ID
}

// send stores one message. The send is idempotent.
func (p *Service) send(ctx context.Context, s *session.Session, route *client.Route, m *pb.Message) (*pb.SendResultEntry, error) {
	isHalf := convert.TypeOf(m.SystemProperties) == pb.MessageType_TRANSACTION
	if isHalf {
		s.Registration.AddTopic(ctx, route.Topic) // else nobody could ask it what became of the transaction
	}

	header, id := sendHeader(m), sendID(s)
	broker, resp, err := p.store(ctx, s, route, m, id, &header)
	if isOutdated(err) { // the topic was resized while the cached route was not used, or during this call
		if route, err = p.cluster.Routes.Client.RefreshRoute(ctx, route.Topic); err == nil {
			broker, resp, err = p.store(ctx, s, route, m, id, &header)
		}
	}
	if isOutdated(err) && route.FixedLayout != "" && route.Selector == "" { // a NameServer before 0.8 omits the selector
		hashed := *route
		hashed.Selector = string(topicattr.Hash)
		broker, resp, err = p.store(ctx, s, &hashed, m, id, &header)
	}
	if err != nil {
		return nil, err
	}

	var stored protocol.SendMessageResponseHeader
	if err := stored.Decode(resp.Ext); err != nil {
		return nil, err
	}
	entry := &pb.SendResultEntry{
		Status:    convert.StatusOf(nil),
		MessageId: m.SystemProperties.MessageId,
		Offset:    stored.QueueOffset,
	}
	if code := convert.AnswerCode(resp.Code); code != pb.Code_OK {
		entry.Status = &pb.Status{Code: code, Message: code.String()}
	}
	entry.RecallHandle, _ = resp.Ext.Get("recallHandle")
	if isHalf {
		entry.TransactionId, err = transactionID(broker, &stored)
	}
	return entry, err
}

// isOutdated reports whether a broker has refused a message because its queue was chosen by an old layout.
func isOutdated(err error) bool { return brokers.HasRemark(err, topicattr.RemarkOutdated) }

// store sends a message to the broker group of its key. Without a key, it tries the broker groups in turn.
func (p *Service) store(ctx context.Context, s *session.Session, route *client.Route, m *pb.Message, id string,
	h *protocol.SendMessageHeader) (broker string, resp *remoting.Command, err error) {
	if m.SystemProperties.GetLiteTopic() != "" {
		if route, err = p.withFixedLayout(ctx, s, route); err != nil {
			return "", nil, err
		}
	}
	key := client.Key{MessageGroup: m.SystemProperties.GetMessageGroup(), LiteTopic: m.SystemProperties.GetLiteTopic()}
	if route.Selector != "" {
		key.Keys = joinKeys(m.SystemProperties.Keys)
	}
	targets, err := p.spread.targets(route, m.SystemProperties.GetMessageId(), key)

	for i, t := range targets {
		h.QueueID = t.queue
		share, cancel := brokers.ShareOf(ctx, len(targets)-i)
		fields := append(h.AppendFields(make(protocol.Fields, 0, brokers.FieldsUsual)), protocol.Field{Key: protocol.FieldSendID, Value: id})
		if key != (client.Key{}) {
			fields = fields.Set(topicattr.LayoutField, cmp.Or(route.FixedLayout, topicattr.NoLayout))
			if route.Selector != "" {
				fields = fields.Set(topicattr.SelectorField, route.Selector)
			}
		}
		req := &remoting.Command{Code: protocol.CodeSendMessageV2, Ext: fields, Body: m.Body, Serialize: remoting.RocketMQ} // cheaper than JSON

		resp, err = s.Brokers.InvokeIdempotent(share, t.broker, req, storedCodes...)
		cancel()
		if err == nil || brokers.EffectOf(err) == brokers.Refused {
			return t.broker, resp, err
		}

		if brokers.EffectOf(err) == brokers.Doubtful { // the client decides whether to send it again, and only this broker group can recognize that
			if len(targets) > 1 && !s.Brokers.Reaches(ctx, t.broker) {
				p.spread.failed(t.broker)
			}
			return t.broker, nil, err
		}
		p.spread.failed(t.broker)
	}
	return "", nil, err
}

// sendHeader returns the header with which a message is sent to a broker.
func sendHeader(m *pb.Message) protocol.SendMessageHeader {
	system, topic := m.SystemProperties, m.Topic.Name
	h := protocol.SendMessageHeader{
		ProducerGroup:         topic, // the group of a producer of RocketMQ 5 is its topic
		Topic:                 topic,
		DefaultTopic:          message.AutoCreateKey,
		DefaultTopicQueueNums: brokers.TopicQueuesMax,
		BornTimestamp:         time.Now().UnixMilli(),
		Properties:            storedProperties(m),
		MaxReconsumeTimes:     -1,
	}
	if born := system.BornTimestamp; born.IsValid() {
		h.BornTimestamp = born.AsTime().UnixMilli()
	}
	if system.BodyEncoding == pb.Encoding_GZIP {
		h.SysFlag |= message.FlagCompressed
	}
	if system.MessageType == pb.MessageType_TRANSACTION {
		h.SysFlag |= message.FlagPrepared
	}
	return h
}

// storedProperties are the properties of a message as all clients read them.
//
// Source: SendMessageActivity#buildMessageProperty.
func storedProperties(m *pb.Message) string {
	dst := make([]byte, 0, 256) // on the stack, and enough for most messages
	put := func(name, value string) {
		if value != "" {
			dst = message.AppendProperty(dst, name, value)
		}
	}

	for name, value := range m.UserProperties {
		put(name, value)
	}
	system := m.SystemProperties
	put(message.PropertyUniqueKey, system.MessageId)
	put(message.PropertyTags, system.GetTag())
	put(message.PropertyKeys, joinKeys(system.Keys))
	put(message.PropertyShardingKey, system.GetMessageGroup())
	put(convert.PropertyLiteTopic, system.GetLiteTopic())
	put(message.PropertyProducerGroup, m.Topic.Name)
	put(convert.PropertyTraceContext, system.GetTraceContext())
	put(convert.PropertyBornHost, system.BornHost)

	if system.MessageType == pb.MessageType_TRANSACTION {
		put(message.PropertyTransaction, "true")
	}
	if after := system.GetOrphanedTransactionRecoveryDuration().AsDuration(); after > 0 {
		put(message.PropertyCheckImmunitySecond, strconv.Itoa(int(max(after, time.Second)/time.Second)))
	}
	if at := system.DeliveryTimestamp; at != nil {
		put(message.PropertyTimerDeliverMillis, strconv.FormatInt(at.AsTime().UnixMilli(), 10))
	}
	if system.Priority != nil {
		put(convert.PropertyPriority, strconv.Itoa(int(*system.Priority)))
	}
	return string(dst)
}
