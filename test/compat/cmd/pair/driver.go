package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/raftmq/raftmq/test/compat/internal/pair"
)

// driver is a process with a stock gRPC client. Package test/compat/v5 describes its protocol.
type driver struct {
	mu      sync.Mutex
	in      *json.Encoder
	asked   int
	waiting map[int]chan answer // nil once the process has ended
}

// answer is a line of a driver's output: the answer to request N, or a delivery to a push consumer.
type answer struct {
	N     int
	Error string
	Got   []struct {
		ID, Body string
		Ref      int
	}
}

var errDriverEnded = errors.New("the driver has ended")

func startDriver(o options, name string, open *ledger) (clients, error) {
	process := exec.Command(o.driver, o.driverClient, o.namesrv)
	process.Stderr = os.Stderr
	in, err1 := process.StdinPipe()
	out, err2 := process.StdoutPipe()
	if err := errors.Join(err1, err2, process.Start()); err != nil {
		return clients{}, err
	}
	d := &driver{in: json.NewEncoder(in), waiting: map[int]chan answer{}}
	var reading sync.WaitGroup
	reading.Go(func() { d.read(out, open) })
	stop := func() {
		process.Process.Kill()
		reading.Wait()
		process.Wait()
	}
	if err := d.consume(o, name+"_c"); err != nil {
		stop()
		return clients{}, err
	}
	send := func(e *pair.Event) error {
		_, err := d.ask(map[string]any{"do": "send", "topic": o.topic, "body": e.ID})
		return err
	}
	return clients{send, stop}, nil
}

// consume starts a push consumer. The Rust client has none, so it runs a simple consumer.
func (d *driver) consume(o options, group string) error {
	kind := "push"
	if o.driverClient == "rust" {
		kind = "simple"
	}
	_, err := d.ask(map[string]any{"do": kind, "group": group, "topic": o.topic, "filter": "*"})
	if err == nil && kind == "simple" {
		go d.receive(group)
	}
	return err
}

// receive receives and acknowledges messages until the process ends. They are invisible for a minute, like those of a
// push consumer, and return if the acknowledgement fails.
func (d *driver) receive(group string) {
	for {
		a, err := d.ask(map[string]any{"do": "receive", "group": group, "most": 32, "lease": time.Minute.Milliseconds()})
		if errors.Is(err, errDriverEnded) {
			return
		} else if err != nil {
			time.Sleep(100 * time.Millisecond) // as an application pauses after an error
		}
		for _, m := range a.Got {
			go d.ask(map[string]any{"do": "ack", "ref": m.Ref})
		}
	}
}

// ask sends a request and waits for its answer.
func (d *driver) ask(request map[string]any) (answer, error) {
	answered := make(chan answer, 1)
	d.mu.Lock()
	err := errDriverEnded
	if d.waiting != nil {
		d.asked++
		request["n"], d.waiting[d.asked] = d.asked, answered
		err = d.in.Encode(request)
	}
	d.mu.Unlock()
	if err != nil {
		return answer{}, err
	}
	a, ok := <-answered
	if !ok {
		return a, errDriverEnded
	} else if a.Error != "" {
		return a, errors.New(a.Error)
	}
	return a, nil
}

// read passes on answers and deliveries until the process ends. gRPC clients do not tell where a message is stored, so
// its message id stands for its position: a message that was stored twice counts as delivered again.
func (d *driver) read(out io.Reader, open *ledger) {
	for lines := json.NewDecoder(out); ; {
		var line answer
		if lines.Decode(&line) != nil {
			break
		}
		for _, m := range line.Got {
			open.delivered(m.Body, &primitive.MessageQueue{BrokerName: m.ID}, 0)
		}
		d.mu.Lock()
		if answered := d.waiting[line.N]; answered != nil {
			delete(d.waiting, line.N)
			answered <- line
		}
		d.mu.Unlock()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, answered := range d.waiting {
		close(answered)
	}
	d.waiting = nil
}
