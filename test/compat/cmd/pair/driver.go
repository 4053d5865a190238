package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/raftmq/raftmq/test/compat/internal/pair"
)

// driver is a process with a stock gRPC client. Package test/compat/v5 describes its protocol.
type driver struct {
	mu      sync.Mutex
	in      *json.Encoder
	asked   int
	waiting map[int]chan error // nil once the process has ended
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
	d := &driver{in: json.NewEncoder(in), waiting: map[int]chan error{}}
	var reading sync.WaitGroup
	reading.Go(func() { d.read(out, open) })
	stop := func() {
		process.Process.Kill()
		reading.Wait()
		process.Wait()
	}
	if err := d.ask(map[string]any{"do": "push", "group": name + "_c", "topic": o.topic, "filter": "*"}); err != nil {
		stop()
		return clients{}, err
	}
	return clients{func(e *pair.Event) error { return d.ask(map[string]any{"do": "send", "topic": o.topic, "body": e.ID}) }, stop}, nil
}

// ask sends a request and waits for its answer.
func (d *driver) ask(request map[string]any) error {
	answer := make(chan error, 1)
	d.mu.Lock()
	err := errDriverEnded
	if d.waiting != nil {
		d.asked++
		request["n"], d.waiting[d.asked] = d.asked, answer
		err = d.in.Encode(request)
	}
	d.mu.Unlock()
	if err != nil {
		return err
	}
	return <-answer
}

// read passes on answers and deliveries until the process ends. gRPC clients do not tell where a message is stored, so
// its message id stands for its position: a message that was stored twice counts as delivered again.
func (d *driver) read(out io.Reader, open *ledger) {
	for lines := json.NewDecoder(out); ; {
		var line struct {
			N     int
			Error string
			Got   []struct{ ID, Body string }
		}
		if lines.Decode(&line) != nil {
			break
		}
		for _, m := range line.Got {
			open.delivered(m.Body, &primitive.MessageQueue{BrokerName: m.ID}, 0)
		}
		d.mu.Lock()
		if answer := d.waiting[line.N]; answer != nil {
			delete(d.waiting, line.N)
			if line.Error != "" {
				answer <- errors.New(line.Error)
			}
			close(answer)
		}
		d.mu.Unlock()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, answer := range d.waiting {
		answer <- errDriverEnded
	}
	d.waiting = nil
}
