package main

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

func (d *driver) subscription(r *request) (*rmq.Config, map[string]*rmq.FilterExpression) {
	config := d.config
	config.ConsumerGroup, _, _ = strings.Cut(r.Group, "/")
	kind := rmq.TAG
	if r.SQL {
		kind = rmq.SQL92
	}
	return &config, map[string]*rmq.FilterExpression{r.Topic: rmq.NewFilterExpressionWithType(r.Filter, kind)}
}

// listener does what the bodies say: "fails=2" fails twice, "takes=500" takes so many milliseconds, "suspends=500"
// suspends once for so many.
func (d *driver) listener(group string) rmq.PushConsumerOption {
	return rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
		seen := view(group, m)
		failures, _ := strconv.Atoi(word(seen.Body, "fails"))
		seen.Fails = int(seen.Attempt) <= failures
		d.write(answer{Got: []message{seen}})
		if pause, _ := strconv.Atoi(word(string(m.GetBody()), "suspends")); pause > 0 {
			if _, again := d.suspended.LoadOrStore(m.GetMessageId(), true); !again {
				return rmq.NewConsumerResultSuspend(time.Duration(pause) * time.Millisecond)
			}
		}
		takes, _ := strconv.Atoi(word(string(m.GetBody()), "takes"))
		time.Sleep(time.Duration(takes) * time.Millisecond)
		if seen.Fails {
			return rmq.FAILURE
		}
		return rmq.SUCCESS
	}})
}

// push starts a push consumer.
func (d *driver) push(r *request) error {
	config, filter := d.subscription(r)
	c, err := rmq.NewPushConsumer(config, rmq.WithPushSubscriptionExpressions(filter), rmq.WithPushConsumptionThreadCount(cmp.Or(r.Listeners, 20)), d.listener(r.Group))
	if err != nil {
		return err
	}
	return d.startPush(r.Group, c)
}

func (d *driver) startPush(name string, c rmq.PushConsumer) error {
	c.SetRequestTimeout(d.timeout)
	if err := c.Start(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stops[name] = c.GracefulStop
	return nil
}

// litePush starts a push consumer of lite topics. This client asks for a fixed invisibility timeout instead of
// renewals.
func (d *driver) litePush(r *request) error {
	config := d.config
	config.ConsumerGroup, _, _ = strings.Cut(r.Group, "/")
	c, err := rmq.NewLitePushConsumer(&config, rmq.NewLitePushConsumerConfig(r.Topic, time.Minute), d.listener(r.Group))
	if err != nil {
		return err
	}
	d.lite.Store(r.Group, c)
	return d.startPush(r.Group, c)
}

// subscribe adds a lite topic to a consumer, or removes it.
func (d *driver) subscribe(r *request) error {
	c, _ := d.lite.Load(r.Group)
	if r.Do == "unsubscribe" {
		return c.(rmq.LitePushConsumer).UnSubscribeLite(r.Lite)
	}
	return c.(rmq.LitePushConsumer).SubscribeLite(r.Lite)
}

// start starts a simple consumer.
func (d *driver) start(r *request) error {
	config, filter := d.subscription(r)
	c, err := rmq.NewSimpleConsumer(config, rmq.WithSimpleSubscriptionExpressions(filter), rmq.WithSimpleAwaitDuration(time.Duration(r.Wait)*time.Millisecond))
	if err == nil {
		c.SetRequestTimeout(d.timeout)
		err = c.Start()
	}
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.simple[r.Group], d.stops[r.Group] = c, c.GracefulStop
	return nil
}

func (d *driver) receive(r *request) (answer, error) {
	d.mu.Lock()
	c := d.simple[r.Group]
	d.mu.Unlock()
	messages, err := c.Receive(context.Background(), r.Most, time.Duration(r.Lease)*time.Millisecond)
	var status *rmq.ErrRpcStatus
	if errors.As(err, &status) && status.Code == int32(pb.Code_MESSAGE_NOT_FOUND) {
		err = nil // other clients return no messages then
	}
	var a answer
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range messages {
		d.refs = append(d.refs, reference{c, m})
		v := view(r.Group, m)
		v.Ref = len(d.refs)
		a.Got = append(a.Got, v)
	}
	return a, err
}

// settle acknowledges a message, or changes how long it is leased.
func (d *driver) settle(r *request) error {
	d.mu.Lock()
	of := d.refs[r.Ref-1]
	d.mu.Unlock()
	if r.Do == "ack" {
		return of.consumer.Ack(context.Background(), of.message)
	}
	return of.consumer.ChangeInvisibleDuration(of.message, time.Duration(r.Lease)*time.Millisecond)
}
