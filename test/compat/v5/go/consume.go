package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

func (d *driver) subscription(r *request) (*rmq.Config, map[string]*rmq.FilterExpression) {
	config := d.config
	config.ConsumerGroup = r.Group
	kind := rmq.TAG
	if r.SQL {
		kind = rmq.SQL92
	}
	return &config, map[string]*rmq.FilterExpression{r.Topic: rmq.NewFilterExpressionWithType(r.Filter, kind)}
}

// push starts a consumer whose listener does what the bodies say: "fails=2" fails twice, "takes=500" takes so many milliseconds.
func (d *driver) push(r *request) error {
	listener := func(m *rmq.MessageView) rmq.ConsumerResult {
		d.write(answer{Got: []message{view(r.Group, m)}})
		takes, _ := strconv.Atoi(word(string(m.GetBody()), "takes"))
		time.Sleep(time.Duration(takes) * time.Millisecond)
		if fails, _ := strconv.Atoi(word(string(m.GetBody()), "fails")); int(m.GetDeliveryAttempt()) <= fails {
			return rmq.FAILURE
		}
		return rmq.SUCCESS
	}
	config, filter := d.subscription(r)
	c, err := rmq.NewPushConsumer(config, rmq.WithPushSubscriptionExpressions(filter), rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: listener}))
	if err == nil {
		c.SetRequestTimeout(d.timeout)
		err = c.Start()
	}
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stops[r.Group] = c.GracefulStop
	return nil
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
