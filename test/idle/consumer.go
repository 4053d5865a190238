package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// perGroup is how many clients a consumer group has. They have a queue each.
	perGroup = 32
	// suspend is how long the push consumer of RocketMQ lets a pull wait.
	suspend = 15 * time.Second
)

// consumer speaks as RocketMQ's push consumer for Java does while nothing comes.
type consumer struct {
	nc     net.Conn
	kind   kind
	number int
	groups int // of all clients
	topic  string

	writing sync.Mutex
	opaque  int32
	offset  string
}

func (c *consumer) group() string { return fmt.Sprintf("idle-%d", c.number%c.groups) }

// begin sends the first heartbeat, and waits for its answer.
func (c *consumer) begin() error {
	c.offset = "0"
	if !c.kind.beats {
		return nil
	}
	if err := c.beat(); err != nil {
		return err
	}
	resp, err := c.read()
	for err == nil && !resp.IsResponse() { // a change of the group
		resp, err = c.read()
	}
	if err == nil && resp.Code != protocol.Success {
		err = fmt.Errorf("heartbeat is answered %d: %s", resp.Code, resp.Remark)
	}
	return err
}

// live returns when the connection breaks.
func (c *consumer) live() error {
	if !c.kind.beats {
		_, err := c.read()
		return err
	}
	var again func()
	again = func() {
		if c.beat() == nil {
			time.AfterFunc(beatInterval, again)
		}
	}
	time.AfterFunc(beatInterval, again)
	if c.kind.pulls {
		if err := c.pull(); err != nil {
			return err
		}
	}
	for {
		resp, err := c.read()
		if err != nil {
			return err
		}
		next, pulled := resp.Ext.Get("nextBeginOffset")
		if !pulled {
			continue
		}
		c.offset = next
		if err := c.pull(); err != nil {
			return err
		}
	}
}

func (c *consumer) beat() error {
	group, version := c.group(), 1766500000000+int64(c.number) // when it subscribed
	data := protocol.HeartbeatData{
		ClientID:        fmt.Sprintf("10.20.%d.%d@%d#%d", c.number>>8&255, c.number&255, 10000+c.number, 1234567890123+c.number),
		ProducerDataSet: []protocol.ProducerData{{GroupName: "CLIENT_INNER_PRODUCER"}},
		ConsumerDataSet: []protocol.ConsumerData{{
			GroupName: group, ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET", ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING",
			SubscriptionDataSet: []protocol.SubscriptionData{
				{Topic: c.topic, SubString: "*", ExpressionType: "TAG", SubVersion: version},
				{Topic: "%RETRY%" + group, SubString: "*", ExpressionType: "TAG", SubVersion: version},
			},
		}},
	}
	return c.send(&remoting.Command{Code: protocol.CodeHeartBeat, Body: data.Encode()})
}

func (c *consumer) pull() error {
	return c.send(&remoting.Command{Code: protocol.CodePullMessage, Ext: protocol.Fields{
		{Key: "consumerGroup", Value: c.group()}, {Key: "topic", Value: c.topic}, {Key: "queueId", Value: strconv.Itoa(c.number / c.groups)},
		{Key: "queueOffset", Value: c.offset}, {Key: "maxMsgNums", Value: "32"}, {Key: "sysFlag", Value: strconv.Itoa(int(protocol.PullSuspend))},
		{Key: "commitOffset", Value: "0"}, {Key: "suspendTimeoutMillis", Value: strconv.FormatInt(suspend.Milliseconds(), 10)}, {Key: "subscription", Value: "*"},
		{Key: "subVersion", Value: "1766500000000"}, {Key: "expressionType", Value: "TAG"},
	}})
}

func (c *consumer) send(cmd *remoting.Command) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.opaque++
	cmd.Opaque, cmd.Language, cmd.Version = c.opaque, protocol.Java, protocol.Version
	frame, err := remoting.AppendFrame(nil, cmd)
	if err == nil {
		_, err = c.nc.Write(frame)
	}
	return err
}

func (c *consumer) read() (cmd remoting.Command, err error) {
	var length [4]byte
	if _, err = io.ReadFull(c.nc, length[:]); err != nil {
		return cmd, err
	}
	frame := make([]byte, 4+binary.BigEndian.Uint32(length[:]))
	copy(frame, length[:])
	if _, err = io.ReadFull(c.nc, frame[4:]); err == nil {
		cmd, _, err = remoting.DecodeFrame(frame, remoting.Limits{})
	}
	return cmd, err
}
