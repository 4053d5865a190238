package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/raftmq/raftmq/test/compat/internal/pair"
)

type options struct {
	namesrv, topic, journal string
	driver, driverClient    string // see driver.go
	duration, drain         time.Duration
	rate, lanes             int
	retry                   int   // 0: the default
	epoch                   int64 // seconds since 1970
}

// routePoll is the time between the route polls of the Go client.
const routePoll = 30 * time.Second

// run sends and consumes until ctx or the duration ends, then until everything acknowledged has been delivered.
func run(ctx context.Context, o options) error {
	if o.namesrv == "" || o.topic == "" {
		return errors.New("-topic and -namesrv (or NAMESRV_ADDR) are needed")
	}
	name := fmt.Sprintf("pair_go_%x_%d", time.Now().UnixNano(), os.Getpid())
	journal, err := pair.Create(o.journal)
	if err != nil {
		return err
	}
	open := newLedger(journal)
	start := startRemoting
	if o.driver != "" {
		start = startDriver
	}
	if o.epoch > 0 {
		pause(ctx, routePoll-time.Since(time.Unix(o.epoch, 0))%routePoll)
	}
	c, err := start(o, name, open)
	if err != nil {
		return err
	}
	sending, stop := context.WithTimeout(ctx, o.duration)
	defer stop()
	send(sending, o, name, c, open)
	journal.Add(pair.Event{Event: pair.End})
	open.drain(o.drain)
	c.stop()
	return journal.Close()
}

// clients are a running producer and a push consumer, which reports to the ledger.
type clients struct {
	// send sends a message whose body is e.ID, and adds to e where it was stored, if the client tells.
	send func(e *pair.Event) error
	stop func()
}

func startRemoting(o options, name string, open *ledger) (clients, error) {
	servers := strings.Split(o.namesrv, ";")
	c, err := startConsumer(servers, name, o.topic, open)
	if err != nil {
		return clients{}, err
	}
	p, err := startProducer(servers, name, o.retry)
	if err != nil {
		return clients{}, err
	}
	send := func(e *pair.Event) error {
		// Without the context of the run, so that the end of the run does not make a send of unknown outcome.
		result, err := p.SendSync(context.Background(), primitive.NewMessage(o.topic, []byte(e.ID)))
		if err != nil {
			return err
		}
		e.Broker, e.Queue, e.Offset = result.MessageQueue.BrokerName, result.MessageQueue.QueueId, result.QueueOffset
		if result.Status != primitive.SendOK {
			e.Status = fmt.Sprint(result.Status)
		}
		return nil
	}
	return clients{send, func() { p.Shutdown(); c.Shutdown() }}, nil
}

// startConsumer differs from the defaults in one point: a new group begins at the first message, so that nothing that is
// sent before its first rebalance is passed over.
func startConsumer(servers []string, name, topic string, open *ledger) (rocketmq.PushConsumer, error) {
	c, err := rocketmq.NewPushConsumer(consumer.WithNameServer(servers), consumer.WithGroupName(name+"_c"),
		consumer.WithCredentials(credentials()), consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	if err != nil {
		return nil, err
	}
	err = c.Subscribe(topic, consumer.MessageSelector{}, func(_ context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, m := range msgs {
			open.delivered(string(m.Body), m.Queue, m.QueueOffset)
		}
		return consumer.ConsumeSuccess, nil
	})
	if err != nil {
		return nil, err
	}
	return c, c.Start()
}

// credentials are empty, and the client then signs nothing, unless the environment has some.
func credentials() primitive.Credentials {
	return primitive.Credentials{AccessKey: os.Getenv("ROCKETMQ_ACCESS_KEY"), SecretKey: os.Getenv("ROCKETMQ_SECRET_KEY")}
}

func startProducer(servers []string, name string, retry int) (rocketmq.Producer, error) {
	settings := []producer.Option{producer.WithNameServer(servers), producer.WithGroupName(name + "_p"), producer.WithCredentials(credentials())}
	if retry > 0 {
		settings = append(settings, producer.WithRetry(retry))
	}
	p, err := rocketmq.NewProducer(settings...)
	if err != nil {
		return nil, err
	}
	return p, p.Start()
}

// send runs the lanes until ctx ends. A lane that an answer holds up does not catch up afterwards.
func send(ctx context.Context, o options, name string, c clients, open *ledger) {
	var lanes sync.WaitGroup
	interval := time.Second * time.Duration(o.lanes) / time.Duration(o.rate)
	for lane := 1; lane <= o.lanes; lane++ {
		offset := interval * time.Duration(lane-1) / time.Duration(o.lanes)
		lanes.Go(func() {
			if !pause(ctx, offset) {
				return
			}
			tick := time.NewTicker(interval)
			defer tick.Stop()
			for seq := 1; ; seq++ {
				sendOne(c, pair.Event{ID: fmt.Sprintf("%s-%d-%d", name, lane, seq), Lane: lane, Seq: seq}, open)
				select {
				case <-tick.C:
				case <-ctx.Done():
					return
				}
			}
		})
	}
	lanes.Wait()
}

func sendOne(c clients, event pair.Event, open *ledger) {
	begin := time.Now()
	err := c.send(&event)
	event.Millis = time.Since(begin).Milliseconds()
	if err != nil {
		event.Event, event.Error = pair.Failed, err.Error()
		open.journal.Add(event)
		return
	}
	event.Event = pair.Ack
	open.acked(event)
}

func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
