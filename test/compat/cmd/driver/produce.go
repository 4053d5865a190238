package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// delays are the first delay levels, in milliseconds.
var delays = []int{1_000, 5_000, 10_000, 30_000}

func (d *driver) startProducers() (err error) {
	options := func(name string, more ...producer.Option) []producer.Option {
		return append(more, producer.WithNameServer(d.nameServers), producer.WithCredentials(d.credentials),
			producer.WithGroupName(name), producer.WithInstanceName(name))
	}

	if d.plain, err = rocketmq.NewProducer(options("go-driver")...); err != nil {
		return err
	}
	if d.ordered, err = rocketmq.NewProducer(options("go-driver-ordered", producer.WithQueueSelector(producer.NewHashQueueSelector()))...); err != nil {
		return err
	}
	if d.transactional, err = rocketmq.NewTransactionProducer(transactions{}, options("go-driver-transactions")...); err != nil {
		return err
	}
	return errors.Join(d.plain.Start(), d.ordered.Start(), d.transactional.Start())
}

func (d *driver) send(r request) error {
	m := primitive.NewMessage(r.Topic, []byte(r.Body))
	if r.After != 0 {
		level := slices.Index(delays, r.After) + 1
		if level == 0 {
			return fmt.Errorf("the delay must be one of %v", delays)
		}
		m.WithDelayTimeLevel(level)
	}

	switch {
	case r.Verdict != "":
		m.WithProperty("verdict", r.Verdict)
		result, err := d.transactional.SendMessageInTransaction(context.Background(), m)
		if err != nil {
			return err
		}
		return stored(result.SendResult, nil)
	case r.Lane != "":
		return stored(d.ordered.SendSync(context.Background(), m.WithShardingKey(r.Lane)))
	}
	return stored(d.plain.SendSync(context.Background(), m))
}

// stored returns an error unless a send was acknowledged.
func stored(result *primitive.SendResult, err error) error {
	if err == nil && result.Status != primitive.SendOK {
		return fmt.Errorf("the status is %d", result.Status)
	}
	return err
}

// transactions ends a transaction as its request says, and answers a check as the body says.
type transactions struct{}

func (transactions) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	return state(m.GetProperty("verdict"))
}

func (transactions) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	return state(word(m.Body, "check"))
}

func state(verdict string) primitive.LocalTransactionState {
	switch verdict {
	case "commit":
		return primitive.CommitMessageState
	case "rollback":
		return primitive.RollbackMessageState
	}
	return primitive.UnknowState
}
