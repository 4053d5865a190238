package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "lookups:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 4 {
		return errors.New("usage: lookups ADDRESS TOPIC fill|recall|query|read NUMBER")
	}
	number, err := strconv.ParseInt(args[3], 10, 64)
	if err != nil {
		return err
	}
	c, err := client.New(client.Options{NameServers: []string{args[0]}, Timeout: 10 * time.Minute}) // it asks for no route
	if err != nil {
		return err
	}
	defer c.Close()
	m := member{c, args[0], args[1]}
	if args[2] == "read" {
		return m.read(ctx, number)
	}
	if args[2] == "fill" {
		return m.fill(ctx, number)
	}
	request := map[string]func(context.Context) error{"recall": m.recall, "query": m.query}[args[2]]
	if request == nil {
		return fmt.Errorf("unknown request %q", args[2])
	}
	for ; number > 0 && err == nil; number-- {
		err = request(ctx)
	}
	return err
}

type member struct {
	client         *client.Client
	address, topic string
}

// fill sends count messages to 8 queues. It encodes one batch for each, and only replaces the ids and keys in it, so
// that the sender needs little CPU.
func (m member) fill(ctx context.Context, count int64) error {
	const queues, batch, idBytes, keyBytes = 8, 100, 32, 12
	id, key := strings.Repeat("I", idBytes), strings.Repeat("K", keyBytes)
	properties := message.SetProperty(message.SetProperty("", message.PropertyUniqueKey, id), message.PropertyKeys, key)
	part := message.AppendBatchPart(nil, message.BatchPart{Properties: properties, Body: make([]byte, 100)})
	idAt, keyAt := bytes.Index(part, []byte(id)), bytes.Index(part, []byte(key))
	senders, ctx := errgroup.WithContext(ctx)
	for queue := range int32(queues) {
		senders.Go(func() (err error) {
			h := protocol.SendMessageHeader{ProducerGroup: "lookups", Topic: m.topic, QueueID: queue, Batch: true}
			body, random := bytes.Repeat(part, batch), make([]byte, batch*(idBytes+keyBytes)/2)
			for left := count / queues; left > 0 && err == nil; left -= batch {
				_, _ = rand.Read(random) // it never fails
				for i := range batch {
					one, fresh := body[i*len(part):], random[i*(idBytes+keyBytes)/2:]
					hex.Encode(one[idAt:], fresh[:idBytes/2])
					hex.Encode(one[keyAt:], fresh[idBytes/2:][:keyBytes/2])
				}
				_, err = m.client.Invoke(ctx, m.address, protocol.CodeSendBatchMessage, &h, body)
			}
			return err
		})
	}
	return senders.Wait()
}

func (m member) recall(ctx context.Context) error {
	properties := message.SetProperty(message.SetProperty("", message.PropertyUniqueKey, rand.Text()), message.PropertyTimerDelaySec, "600")
	send := protocol.SendMessageHeader{ProducerGroup: "lookups", Topic: m.topic, Properties: properties}
	sent, err := m.client.Invoke(ctx, m.address, protocol.CodeSendMessage, &send, []byte("reminder"))
	if err != nil {
		return err
	}
	handle, _ := sent.Ext.Get("recallHandle")
	_, err = m.client.Invoke(ctx, m.address, protocol.CodeRecallMessage, &protocol.RecallMessageHeader{Topic: m.topic, Handle: handle}, nil)
	return err
}

func (m member) query(ctx context.Context) error {
	h := protocol.QueryMessageHeader{Topic: m.topic, Key: rand.Text(), MaxNum: 32, EndTimestamp: math.MaxInt64}
	_, err := m.client.Invoke(ctx, m.address, protocol.CodeQueryMessage, &h, nil, protocol.QueryNotFound)
	return err
}

func (m member) read(ctx context.Context, at int64) error {
	const hasSubscription = 4
	h := protocol.PullMessageHeader{ConsumerGroup: message.ToolsConsumerGroup, Topic: m.topic, QueueOffset: at, MaxMsgNums: 1,
		SysFlag: hasSubscription, Subscription: "*"}
	_, err := m.client.Invoke(ctx, m.address, protocol.CodePullMessage, &h, nil)
	return err
}
