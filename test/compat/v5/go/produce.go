package main

import (
	"context"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// started returns the producer, which begins with the first message.
func (d *driver) started(topic string) (rmq.Producer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.producer != nil {
		return d.producer, nil
	}
	check := func(m *rmq.MessageView) rmq.TransactionResolution {
		return resolution(word(string(m.GetBody()), "check"))
	}
	p, err := rmq.NewProducer(&d.config, rmq.WithTopics(topic), rmq.WithTransactionChecker(&rmq.TransactionChecker{Check: check}))
	if err == nil {
		p.SetRequestTimeout(d.timeout)
		err = p.Start()
	}
	if err != nil {
		return nil, err
	}
	d.producer, d.stops["producer"] = p, p.GracefulStop
	return p, nil
}

func resolution(verdict string) rmq.TransactionResolution {
	return map[string]rmq.TransactionResolution{"commit": rmq.COMMIT, "rollback": rmq.ROLLBACK}[verdict]
}

// send stores a message. One with a verdict is a transaction; "none" leaves it open.
func (d *driver) send(r *request) (answer, error) {
	p, err := d.started(r.Topic)
	if err != nil {
		return answer{}, err
	}
	m := &rmq.Message{Topic: r.Topic, Body: []byte(r.Body)}
	m.SetKeys(r.Keys...)
	if r.Tag != "" {
		m.SetTag(r.Tag)
	}
	if r.Lane != "" {
		m.SetMessageGroup(r.Lane)
	}
	if r.Priority != nil {
		if err := m.SetPriority(*r.Priority); err != nil {
			return answer{}, err
		}
	}
	if r.Lite != "" {
		m.SetLiteTopic(r.Lite)
	}
	if r.After != 0 {
		m.SetDelayTimestamp(time.Now().Add(time.Duration(r.After) * time.Millisecond))
	}
	for name, value := range r.Properties {
		m.AddProperty(name, value)
	}
	var receipts []*rmq.SendReceipt
	if r.Verdict == "" {
		receipts, err = p.Send(context.Background(), m)
	} else {
		transaction := p.BeginTransaction()
		receipts, err = p.SendWithTransaction(context.Background(), m, transaction)
		switch {
		case err != nil:
		case r.Verdict == "commit":
			err = transaction.Commit()
		case r.Verdict == "rollback":
			err = transaction.RollBack()
		}
	}
	if err != nil {
		return answer{}, err
	}
	return answer{ID: receipts[0].MessageID, Handle: receipts[0].RecallHandle}, nil
}

func (d *driver) recall(r *request) (answer, error) {
	p, err := d.started(r.Topic)
	if err != nil {
		return answer{}, err
	}
	id, err := p.Recall(context.Background(), r.Topic, r.Handle)
	return answer{ID: id}, err
}
