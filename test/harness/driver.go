package harness

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"sync"
	"testing"
)

// Request is a line that a driver reads. test/compat/v5/doc.go and Driver.java of package compat describe it.
type Request struct {
	N       int    `json:"n"`
	Do      string `json:"do"`
	Group   string `json:"group,omitempty"` // GROUP/INSTANCE
	Topic   string `json:"topic,omitempty"`
	Filter  string `json:"filter,omitempty"`
	Tag     string `json:"tag,omitempty"`
	Body    string `json:"body,omitempty"`
	Lane    string `json:"lane,omitempty"`
	After   int64  `json:"after,omitempty"`
	Verdict string `json:"verdict,omitempty"`
	Queues  string `json:"queues,omitempty"`
	Wait    int    `json:"wait,omitempty"`
	Most    int    `json:"most,omitempty"`
	Lease   int    `json:"lease,omitempty"`
	Ref     int    `json:"ref,omitempty"`
}

// Answer is a line that a driver writes. Without N it is a delivery to a listener.
type Answer struct {
	N     int
	Error string
	Sent  map[string]int64 // when each body was acknowledged, ms
	Got   []Delivery
}

// Delivery is a message that a consumer has received.
type Delivery struct {
	Group, Body string
	Ref         int
	Attempt     int  // as the broker counts; only gRPC drivers tell it
	Fails       bool // the listener reports a failure
}

// Driver is a process with stock clients.
type Driver struct {
	mu      sync.Mutex
	in      *json.Encoder
	count   int
	waiting map[int]chan Answer // nil once the process has ended
}

// StartDriver starts cmd, which must have the test's context, and passes each delivery to deliver, one at a time.
func StartDriver(t testing.TB, cmd *exec.Cmd, deliver func(Delivery)) *Driver {
	in, _ := cmd.StdinPipe() // these fail only after Start
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	d := &Driver{in: json.NewEncoder(in), waiting: map[int]chan Answer{}}
	var reading sync.WaitGroup
	reading.Go(func() { d.read(out, deliver) })
	t.Cleanup(func() {
		reading.Wait()
		_ = cmd.Wait() // it was killed
	})
	return d
}

func (d *Driver) read(out io.Reader, deliver func(Delivery)) {
	for lines := json.NewDecoder(out); ; {
		var a Answer
		if lines.Decode(&a) != nil {
			break
		}
		for _, m := range a.Got {
			deliver(m)
		}
		d.mu.Lock()
		if waits := d.waiting[a.N]; waits != nil {
			waits <- a
			delete(d.waiting, a.N)
		}
		d.mu.Unlock()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, waits := range d.waiting {
		waits <- Answer{Error: errEnded.Error()}
	}
	d.waiting = nil
}

var errEnded = errors.New("the driver has ended")

// Ask sends a request and waits for its answer.
func (d *Driver) Ask(r Request) (Answer, error) {
	waits, err := make(chan Answer, 1), errEnded
	d.mu.Lock()
	if d.waiting != nil {
		d.count++
		r.N, d.waiting[d.count] = d.count, waits
		err = d.in.Encode(r)
	}
	d.mu.Unlock()
	if err != nil {
		return Answer{}, err
	}
	a := <-waits
	if a.Error != "" {
		return a, errors.New(r.Do + ": " + a.Error)
	}
	return a, nil
}
