package stock

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	attemptsAtOnce = 3                      // retryTimesWhenSendFailed + 1
	pause          = 200 * time.Millisecond // then the application tries again
)

// Producer sends to one topic. It belongs to one goroutine.
type Producer struct {
	Client *client.Client
	Group  string
	Topic  string
	Poll   time.Duration // pollNameServerInterval
	Limit  time.Duration // how long an application goes on with one message

	ids   message.UniqueIDs
	asked time.Time
	list  []client.Queue    // TopicPublishInfo.messageQueueList; Broker may be any name of the group
	addrs map[string]string // of the masters, by broker name
}

// Message is one message object. It gets its unique id when it is sent first, and keeps it.
type Message struct {
	Body []byte
	id   string
}

// Selector chooses the queue of each attempt.
type Selector func() client.Queue

// Ready asks for the route if that is due, and reports whether there are queues. Source:
// MQClientInstance#topicRouteData2TopicPublishInfo.
func (p *Producer) Ready(ctx context.Context) bool {
	if len(p.list) > 0 && time.Since(p.asked) < p.Poll {
		return true
	}
	resp, err := p.Client.InvokeNameServer(ctx, protocol.CodeGetRouteInfoByTopic, &protocol.RouteHeader{Topic: p.Topic}, nil)
	var data protocol.TopicRouteData
	if err != nil || data.Decode(resp.Body) != nil {
		return len(p.list) > 0
	}
	p.asked, p.list, p.addrs = time.Now(), nil, map[string]string{}
	for _, b := range data.BrokerDatas {
		p.addrs[b.BrokerName] = b.BrokerAddrs[0]
	}
	slices.SortFunc(data.QueueDatas, func(a, b protocol.QueueData) int { return strings.Compare(a.BrokerName, b.BrokerName) })
	for _, q := range data.QueueDatas {
		if q.Perm&protocol.PermWrite == 0 || p.addrs[q.BrokerName] == "" {
			continue
		}
		for id := range q.WriteQueueNums {
			p.list = append(p.list, client.Queue{Topic: p.Topic, Broker: q.BrokerName, ID: id})
		}
	}
	return len(p.list) > 0
}

// ByKey chooses by the hash of a key: SelectMessageQueueByHash.
func (p *Producer) ByKey(key string) Selector {
	h := fnv.New32a()
	h.Write([]byte(key))
	return func() client.Queue { return p.list[h.Sum32()%uint32(len(p.list))] }
}

// Another begins somewhere and chooses another broker name for each further attempt:
// TopicPublishInfo#selectOneMessageQueue.
func (p *Producer) Another(at int) Selector {
	last := ""
	return func() client.Queue {
		for range p.list {
			at++
			if q := p.list[at%len(p.list)]; q.Broker != last {
				last = q.Broker
				return q
			}
		}
		return p.list[at%len(p.list)]
	}
}

// Send tries until the message is taken or Limit has passed. The result's queue is that of the answer.
func (p *Producer) Send(ctx context.Context, m *Message, choose Selector) (res client.SendResult, err error) {
	if m.id == "" {
		m.id = p.ids.Next()
	}
	var unknown error
	attempts := 0
	for begun := time.Now(); ; {
		q := choose()
		attempts++
		res, err = Request(ctx, p.Client, p.addrs[q.Broker], q,
			&protocol.SendMessageHeader{ProducerGroup: p.Group, Properties: string(message.AppendProperty(nil, message.PropertyUniqueKey, m.id))}, m.Body)
		if client.OutcomeOf(err) == client.Unknown {
			unknown = err
		}
		if err == nil || ctx.Err() != nil || time.Since(begun) > p.Limit {
			break
		}
		if attempts%attemptsAtOnce == 0 {
			time.Sleep(pause)
		}
		p.Ready(ctx)
	}
	if client.OutcomeOf(err) == client.NotSent && unknown != nil {
		err = fmt.Errorf("%v, after an attempt whose outcome is unknown: %s", err, unknown)
	}
	res.Attempts = attempts
	return res, err
}

// Request makes one attempt to send, with what h has set. The place in the result is that of the answer.
func Request(ctx context.Context, cl *client.Client, addr string, q client.Queue, h *protocol.SendMessageHeader, body []byte) (client.SendResult, error) {
	h.Topic, h.DefaultTopic, h.DefaultTopicQueueNums = q.Topic, "TBW102", 4
	h.QueueID, h.BornTimestamp, h.BrokerName = q.ID, time.Now().UnixMilli(), q.Broker
	res := client.SendResult{Queue: q, QueueOffset: -1, Addr: addr}
	resp, err := cl.Invoke(ctx, addr, protocol.CodeSendMessageV2, h, body)
	if err != nil {
		return res, err
	}
	at, _ := resp.Ext.Get("queueOffset")
	id, _ := resp.Ext.Get("queueId")
	place, err := strconv.ParseInt(at, 10, 64)
	queue, err2 := strconv.ParseInt(id, 10, 32)
	if err := errors.Join(err, err2); err != nil {
		return res, fmt.Errorf("%s answers a send with %v: %w", addr, resp.Ext, err)
	}
	res.Queue.ID, res.QueueOffset = int32(queue), offset.Queue(place)
	res.OffsetID, _ = resp.Ext.Get("msgId")
	return res, nil
}
