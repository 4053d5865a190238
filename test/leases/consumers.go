package main

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const workTime = time.Minute // for which a message is taken that is acknowledged at once

// receive takes messages over the remoting protocol, and returns their receipts.
func (l *load) receive(count int32, lease time.Duration) (receipts []protocol.Receipt, err error) {
	h := &protocol.PopMessageHeader{ConsumerGroup: l.group, Topic: l.topic, QueueID: protocol.AnyQueue, MaxMsgNums: count,
		InvisibleTime: lease.Milliseconds(), PollTime: 1000}
	resp, err := l.client.Invoke(context.Background(), l.leader, protocol.CodePopMessage, h, nil, protocol.PollingTimeout)
	if err != nil {
		return nil, err
	}
	var header protocol.PopMessageResponseHeader
	if err := header.Decode(resp.Ext); err != nil {
		return nil, err
	}
	for rest := resp.Body; len(rest) > 0; {
		m, n, err := message.DecodeStored(rest)
		if err != nil {
			return nil, err
		}
		receipts, rest = append(receipts, header.Receipt("", m.QueueID, int64(m.QueueOffset))), rest[n:]
	}
	return receipts, nil
}

// popper takes messages over the remoting protocol.
type popper struct {
	*load
	has []protocol.Receipt
}

func newPopper(l *load, _ int) (consumer, error) { return &popper{load: l}, nil }

func (c *popper) receive() (got bool, err error) {
	c.has, err = c.load.receive(1, workTime)
	return len(c.has) > 0, err
}

func (c *popper) acknowledge() error {
	for _, r := range c.has {
		h := &protocol.AckMessageHeader{ConsumerGroup: c.group, Topic: c.topic, QueueID: r.QueueID, Receipt: r.String(), Offset: r.QueueOffset}
		if _, err := c.client.Invoke(context.Background(), c.leader, protocol.CodeAckMessage, h, nil); err != nil {
			return err
		}
	}
	return nil
}

// puller reads a queue from its beginning. Its acknowledgement is the offset that comes with the next pull.
type puller struct {
	*load
	queue int32
	next  int64
}

func newPuller(l *load, i int) (consumer, error) {
	return &puller{load: l, queue: int32(i) % l.queues}, nil
}

func (c *puller) receive() (got bool, err error) {
	h := &protocol.PullMessageHeader{
		ConsumerGroup: c.group, Topic: c.topic, QueueID: c.queue, QueueOffset: c.next, CommitOffset: c.next, MaxMsgNums: 1, Subscription: "*",
		SysFlag: protocol.PullCommitOffset | protocol.PullSubscription,
	}
	resp, err := c.client.Invoke(context.Background(), c.leader, protocol.CodePullMessage, h, nil, protocol.PullNotFound)
	if err != nil || resp.Code != protocol.Success {
		return false, err
	}
	c.next++
	return true, nil
}

func (c *puller) acknowledge() error { return nil }
