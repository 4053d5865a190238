package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	clientsPerConnection = 1000
	subscribingMax       = 64 // subscription requests in flight
	pollTime             = 10 * time.Second
)

var errUsage = errors.New("usage: litereaders create TOPIC GROUP, or litereaders read TOPIC GROUP COUNT SECONDS")

// refused counts the requests that had to be repeated.
var refused atomic.Int64

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "litereaders:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	switch {
	case len(args) == 3 && args[0] == "create":
		return create(ctx, args[1], args[2])
	case len(args) == 5 && args[0] == "read":
		count, countErr := strconv.Atoi(args[3])
		seconds, secondsErr := strconv.Atoi(args[4])
		if countErr == nil && secondsErr == nil {
			return read(ctx, args[1], args[2], count, time.Duration(seconds)*time.Second)
		}
	}
	return errUsage
}

// connect returns a new client and the first broker group.
func connect(ctx context.Context) (c *client.Client, name, leader string, err error) {
	if c, err = client.New(client.Options{NameServers: []string{os.Getenv("NAMESRV_ADDR")}, Timeout: time.Minute}); err != nil {
		return nil, "", "", err
	}
	brokers, err := c.Admin().Cluster(ctx, "")
	if err != nil || len(brokers) == 0 {
		return nil, "", "", errors.Join(client.ErrNoRoute, err)
	}
	return c, brokers[0].Name, brokers[0].Leader(), nil
}

func create(ctx context.Context, topic, group string) error {
	c, _, leader, err := connect(ctx)
	if err != nil {
		return err
	}
	queues := int32(8)
	change := client.TopicChange{Name: topic, ReadQueues: &queues, WriteQueues: &queues, Attributes: "+message.type=" + topicattr.TypeLite}
	if _, err := c.Admin().ChangeTopic(ctx, []string{leader}, change); err != nil {
		return err
	}
	config := protocol.DefaultSubscriptionGroupConfig(group)
	config.Attributes = map[string]string{"+" + topicattr.AttributeLiteParent: topic}
	return c.Admin().CreateGroup(ctx, "", config)
}

// subscriber is one client of the consumer group.
type subscriber struct {
	client         *client.Client
	broker, leader string
	topic, group   string
	id, liteTopic  string
}

func read(ctx context.Context, topic, group string, count int, lasts time.Duration) (err error) {
	all := make([]subscriber, count)
	var subscribing errgroup.Group
	subscribing.SetLimit(subscribingMax)
	next := subscriber{topic: topic, group: group}
	for i := range all {
		if i%clientsPerConnection == 0 {
			if next.client, next.broker, next.leader, err = connect(ctx); err != nil {
				return err
			}
		}
		next.id, next.liteTopic = fmt.Sprint("reader-", i), fmt.Sprint("lite-", i)
		all[i] = next
		subscribing.Go(func() error { return all[i].subscribe(ctx) })
	}
	if err := subscribing.Wait(); err != nil {
		return err
	}
	fmt.Println("subscribed")

	var messages, served atomic.Int64
	var polling errgroup.Group
	until := time.Now().Add(lasts)
	for i := range all {
		polling.Go(func() error {
			got, err := all[i].consume(ctx, until)
			if got == 0 {
				fmt.Fprintln(os.Stderr, "no message of", all[i].liteTopic)
			}
			messages.Add(got)
			served.Add(min(got, 1))
			return err
		})
	}
	err = polling.Wait()
	fmt.Fprintln(os.Stderr, refused.Load(), "requests were refused as too many and repeated")
	fmt.Printf("%d\t%d\n", messages.Load(), served.Load())
	return err
}

// invoke repeats a request while the broker says that it is too busy, as stock clients do.
func (s *subscriber) invoke(ctx context.Context, code int32, h protocol.Header, body []byte, ok ...int32) (*remoting.Command, error) {
	for {
		resp, err := s.client.Invoke(ctx, s.leader, code, h, body, ok...)
		var refusal *client.ResponseError
		if !errors.As(err, &refusal) || (refusal.Code != protocol.SystemBusy && refusal.Code != protocol.ServiceNotAvailable) {
			return resp, err
		}
		refused.Add(1)
		time.Sleep(time.Second)
	}
}

func (s *subscriber) subscribe(ctx context.Context) error {
	request := protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{
		{Action: protocol.LitePartialAdd, ClientID: s.id, Group: s.group, Topic: s.topic, LiteTopics: []string{s.liteTopic}},
	}}
	_, err := s.invoke(ctx, protocol.CodeLiteSubscriptionCtl, nil, request.Encode())
	return err
}

// consume returns how many messages it has received and acknowledged.
func (s *subscriber) consume(ctx context.Context, until time.Time) (count int64, err error) {
	for attempt := 0; time.Until(until) > 0; attempt++ {
		pop := &protocol.PopLiteMessageHeader{ClientID: s.id, ConsumerGroup: s.group, Topic: s.topic, MaxMsgNum: 32, InvisibleTime: time.Minute.Milliseconds(),
			PollTime: min(pollTime, time.Until(until)).Milliseconds() + 1, BornTime: time.Now().UnixMilli(), AttemptID: fmt.Sprint(s.id, "-", attempt)}
		resp, err := s.invoke(ctx, protocol.CodePopLiteMessage, pop, nil, protocol.PollingTimeout)
		if err != nil {
			return count, err
		}
		if len(resp.Body) == 0 {
			continue
		}
		var header protocol.PopLiteMessageResponseHeader
		if err := header.Decode(resp.Ext); err != nil {
			return count, err
		}
		for rest := resp.Body; len(rest) > 0; count++ {
			m, size, err := message.DecodeStored(rest)
			if err == nil {
				err = s.acknowledge(ctx, header.Receipt(s.broker, liteOffset(&m)))
			}
			if err != nil {
				return count, err
			}
			rest = rest[size:]
		}
	}
	return count, nil
}

// liteOffset returns the offset of a message in its lite topic. RocketMQ has it only in a property.
func liteOffset(m *message.Message) int64 {
	text, _ := message.Property(m.Properties, "INNER_MULTI_QUEUE_OFFSET")
	if at, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return at
	}
	return int64(m.QueueOffset)
}

func (s *subscriber) acknowledge(ctx context.Context, r protocol.Receipt) error {
	ack := &protocol.AckMessageHeader{ConsumerGroup: s.group, Topic: s.topic, Receipt: r.String(), Offset: r.QueueOffset, LiteTopic: s.liteTopic}
	_, err := s.invoke(ctx, protocol.CodeAckMessage, ack, nil)
	return err
}
