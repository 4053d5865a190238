package defaults

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
)

// request is a line that a driver reads. test/compat/v5/doc.go and Driver.java of package compat describe it.
type request struct {
	N      int    `json:"n"`
	Do     string `json:"do"`
	Group  string `json:"group,omitempty"` // GROUP/INSTANCE
	Topic  string `json:"topic,omitempty"`
	Filter string `json:"filter,omitempty"`
	Tag    string `json:"tag,omitempty"`
	Body   string `json:"body,omitempty"`
	Queues string `json:"queues,omitempty"`
	Wait   int    `json:"wait,omitempty"`
	Most   int    `json:"most,omitempty"`
	Lease  int    `json:"lease,omitempty"`
	Ref    int    `json:"ref,omitempty"`
}

// answer is a line that a driver writes. Without N it is a delivery to a listener.
type answer struct {
	N     int
	Error string
	Sent  map[string]int64 // when each body was acknowledged, ms
	Got   []delivery
}

type delivery struct {
	Group, Body string
	Ref         int
}

// driver is a process with stock clients.
type driver struct {
	mu      sync.Mutex
	in      *json.Encoder
	count   int
	waiting map[int]chan answer // nil once the process has ended
}

// startDriver runs a script of the compatibility tests until the test ends, and passes each delivery to deliver.
func startDriver(t *testing.T, deliver func(delivery), script, client, address string, more ...string) *driver {
	cmd := exec.CommandContext(t.Context(), scripts+script, append([]string{client, address}, more...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "JAVA_OPTS=-Dtls.enable=true"), os.Stderr
	for _, prefix := range []string{"ROCKETMQ", "COMPAT_PUBLISHER", "COMPAT_SUBSCRIBER"} {
		cmd.Env = append(cmd.Env, prefix+"_ACCESS_KEY="+user, prefix+"_SECRET_KEY="+password)
	}
	in, _ := cmd.StdinPipe() // these fail only after Start
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	d := &driver{in: json.NewEncoder(in), waiting: map[int]chan answer{}}
	var reading sync.WaitGroup
	reading.Go(func() { d.read(out, deliver) })
	t.Cleanup(func() {
		reading.Wait()
		_ = cmd.Wait() // it was killed
	})
	return d
}

func (d *driver) read(out io.Reader, deliver func(delivery)) {
	for lines := json.NewDecoder(out); ; {
		var a answer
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
		waits <- answer{Error: errEnded.Error()}
	}
	d.waiting = nil
}

var errEnded = errors.New("the driver has ended")

// ask sends a request and waits for its answer.
func (d *driver) ask(r request) (answer, error) {
	waits, err := make(chan answer, 1), errEnded
	d.mu.Lock()
	if d.waiting != nil {
		d.count++
		r.N, d.waiting[d.count] = d.count, waits
		err = d.in.Encode(r)
	}
	d.mu.Unlock()
	if err != nil {
		return answer{}, err
	}
	a := <-waits
	if a.Error != "" {
		return a, errors.New(r.Do + ": " + a.Error)
	}
	return a, nil
}
