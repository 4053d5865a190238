package mqadmin

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/client"
)

// probeLatency sends count messages of size bytes to a topic, one after the other, and calls show after each. mean is
// of all but the first, which looks the way up.
func probeLatency(ctx context.Context, c *call, topic string, count, size int64,
	show func(r client.SendResult, took time.Duration, err error)) (mean float64, failed int64, err error) {
	producer := c.client.NewProducer(client.ProducerOptions{})
	body := bytes.Repeat([]byte{'a'}, int(size))
	var total time.Duration
	for i := range count {
		began := time.Now()
		r, err := producer.Send(ctx, &client.Message{Topic: topic, Body: body})
		took := time.Since(began)
		if ctx.Err() != nil {
			return 0, failed, ctx.Err()
		}
		if err != nil {
			failed++
		}
		if i > 0 {
			total += took
		}
		show(r, took, err)
	}
	return float64(total.Microseconds()) / 1000 / float64(max(count-1, 1)), failed, nil
}

// probeAmounts are how many messages to send, and of what size.
func probeAmounts(c *call, count byte, otherwise int64) (n, size int64, err error) {
	n, size = c.number(count, otherwise), c.number('s', 128)
	if n < 1 || size < 1 || size > 4<<20 {
		return 0, 0, fmt.Errorf("%w: want one message or more of 1 to 4194304 bytes", ErrUsage)
	}
	return n, size, nil
}

func checkMsgSendRT(ctx context.Context, c *call) error {
	n, size, err := probeAmounts(c, 'a', 100)
	if err != nil {
		return err
	}
	const columns = "%-32s  %-4v  %-20v    %v\n"
	c.printf(columns, "#Broker Name", "#QID", "#Send Result", "#RT")
	var last error
	mean, failed, err := probeLatency(ctx, c, c.text('t', ""), n, size, func(r client.SendResult, took time.Duration, err error) {
		c.printf(columns, r.Queue.Broker, r.Queue.ID, err == nil, took.Milliseconds())
		if err != nil {
			last = err
		}
	})
	if err != nil {
		return err
	}
	c.printf("Avg RT: %.2f\n", mean)
	if last != nil {
		return fmt.Errorf("%d of %d messages were not sent: %w", failed, n, last)
	}
	return nil
}

// sendMsgStatus sends to the topic that has the name of a broker, and lies on that broker alone.
func sendMsgStatus(ctx context.Context, c *call) error {
	n, size, err := probeAmounts(c, 'c', 50)
	if err != nil {
		return err
	}
	var last error
	first := true // finds the way, and is not shown
	_, _, err = probeLatency(ctx, c, c.text('b', ""), n+1, size, func(r client.SendResult, took time.Duration, err error) {
		switch {
		case err != nil:
			last = err
		case first:
			first = false
		default:
			c.printf("rt=%dms, SendResult=%s\n", took.Milliseconds(), sendResultText(r))
		}
	})
	if err == nil {
		err = last
	}
	return err
}

// clusterRT prints how long messages to each broker take, again every -i seconds until the program is stopped.
func clusterRT(ctx context.Context, c *call) error {
	n, size, err := probeAmounts(c, 'a', 100)
	if err != nil {
		return err
	}
	forLogs := c.bool('p', false)
	if !forLogs {
		c.printf("%-24s  %-24s  %-4s  %-8s  %-8s\n", "#Cluster Name", "#Broker Name", "#RT", "#successCount", "#failCount")
	}

	for ctx.Err() == nil {
		groups, err := c.groups(ctx)
		if err != nil {
			return err
		}
		for i := range groups {
			g := &groups[i]
			mean, failed, err := probeLatency(ctx, c, g.Name, n, size, func(client.SendResult, time.Duration, error) {})
			switch {
			case err != nil: // the program is stopped
				return nil
			case forLogs:
				c.printf("%s|%s|%s|%s|%.0f\n", time.Now().Format(time.DateTime), c.text('m', "noname"), g.Cluster, g.Name, mean)
			default:
				c.printf("%-24s  %-24s  %-8s  %-16d  %-16d\n", g.Cluster, g.Name, fmt.Sprintf("%.2f", mean), n-failed, failed)
			}
		}

		if !writable(ctx) {
			break
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(max(c.number('i', 10), 1)) * time.Second):
		}
	}
	return nil
}
