package mqadmin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	terminal "github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// trace is what a client with tracing on wrote down about a message: that it sent it, or that its group consumed it.
type trace struct {
	kind                     string // Pub or Sub
	group, host, took, state string
	at                       time.Time
}

// queryMsgTraceByID shows who sent a message and who consumed it.
func queryMsgTraceByID(ctx context.Context, c *call) error {
	id, topic := c.text('i', ""), c.text('t', message.TraceTopic)
	found, err := c.admin.QueryMessages(ctx, &protocol.QueryMessageHeader{
		Topic:          topic,
		Key:            id,
		MaxNum:         int32(c.number('c', 64)),
		BeginTimestamp: c.number('b', 0),
		EndTimestamp:   c.number('e', math.MaxInt64),
	})
	if err != nil {
		return err
	}
	var traces []trace
	for _, m := range found {
		traces = append(traces, tracesOf(id, m)...)
	}
	if len(traces) == 0 {
		return fmt.Errorf("topic %s has no trace of message %s: clients write them when tracing is on (Java: enableMsgTrace, Go: WithTrace)", topic, id)
	}
	printTraces(c, traces)
	return nil
}

// tracesOf reads the traces of message id in a message of the trace topic. Its body is a list of records that end with
// \x02, with \x01 between their fields. Records of other kinds, and what is none, are passed over. Source:
// TraceDataEncoder.
func tracesOf(id string, m *message.Message) (all []trace) {
	host := m.BornHost.Addr().String()
	for record := range strings.SplitSeq(string(m.Body), "\x02") {
		f := strings.Split(record, "\x01")
		switch {
		case f[0] == "Pub" && len(f) > 12 && f[5] == id:
			all = append(all, trace{
				kind:  "Pub",
				group: f[3],
				host:  host,
				at:    millis(f[1]),
				took:  f[10],
				state: f[min(len(f)-1, 13)],
			})
		case f[0] == "SubAfter" && len(f) > 8 && f[2] == id:
			all = append(all, trace{kind: "Sub", group: f[8], host: host, at: millis(f[7]), took: f[3], state: f[4]})
		}
	}
	return all
}

func millis(text string) time.Time {
	ms, _ := strconv.ParseInt(text, 10, 64)
	return time.UnixMilli(ms)
}

// printTraces prints a table for each send, and one for each group that consumed the message.
func printTraces(c *call, traces []trace) {
	slices.SortFunc(traces, func(a, b trace) int {
		return cmp.Or(strings.Compare(a.kind, b.kind), strings.Compare(a.group, b.group), a.at.Compare(b.at))
	})
	const columns = "%-10s %-20s %-20s %-20s %-10s %-10s\n"
	for i, t := range traces {
		if t.kind == "Pub" {
			c.printf(columns, "#Type", "#ProducerGroup", "#ClientHost", "#SendTime", "#CostTimes", "#Status")
		} else if i == 0 || traces[i-1].kind == "Pub" || traces[i-1].group != t.group {
			c.printf(columns, "#Type", "#ConsumerGroup", "#ClientHost", "#ConsumerTime", "#CostTimes", "#Status")
		}
		state := "failed"
		if t.state == "true" {
			state = "success"
		}
		c.printf(columns, t.kind, terminal.Plain(t.group), t.host, t.at.Format(time.DateTime), terminal.Plain(t.took)+"ms", state)
		if i+1 == len(traces) || t.kind == "Pub" || traces[i+1].group != t.group {
			c.printf("\n")
		}
	}
}

// sendTrace writes the trace of a send, in the form that tracesOf reads.
func sendTrace(ctx context.Context, producer *client.Producer, m *client.Message, r client.SendResult, began time.Time) error {
	host, _, _ := message.ParseOffsetID(r.OffsetID)
	record := strings.Join([]string{
		"Pub", fmt.Sprint(began.UnixMilli()), "DefaultRegion", "mqadmin", m.Topic, r.UniqueID, m.Tags, strings.Join(m.Keys, " "), host.String(),
		fmt.Sprint(len(m.Body)), fmt.Sprint(time.Since(began).Milliseconds()), "0", r.OffsetID, "true\x02",
	}, "\x01")
	if _, err := producer.Send(ctx, &client.Message{Topic: message.TraceTopic, Body: []byte(record), Keys: append([]string{r.UniqueID}, m.Keys...)}); err != nil {
		return fmt.Errorf("the message was sent, but not its trace: %w", err)
	}
	return nil
}
