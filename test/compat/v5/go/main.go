// Command go is the driver of the Go client, see the package above.
package main

import (
	"bufio"
	"encoding/json"
	"os"
	"strings"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

// request is a line that the driver reads.
type request struct {
	N          int               `json:"n"`
	Do         string            `json:"do"`
	Topic      string            `json:"topic"`
	Group      string            `json:"group"`
	Body       string            `json:"body"`
	Tag        string            `json:"tag"`
	Keys       []string          `json:"keys"`
	Lane       string            `json:"lane"`
	Priority   *int32            `json:"priority"`
	Lite       string            `json:"lite"`
	After      int64             `json:"after"`
	Properties map[string]string `json:"properties"`
	Verdict    string            `json:"verdict"`
	Handle     string            `json:"handle"`
	SQL        bool              `json:"sql"`
	Filter     string            `json:"filter"`
	Listeners  int32             `json:"listeners"`
	Most       int32             `json:"most"`
	Lease      int64             `json:"lease"`
	Wait       int64             `json:"wait"`
	Ref        int               `json:"ref"`
}

// answer is a line that it writes: to a request, or of a delivery to a push consumer.
type answer struct {
	N      int       `json:"n,omitempty"`
	Error  string    `json:"error,omitempty"`
	ID     string    `json:"id,omitempty"`
	Handle string    `json:"handle,omitempty"`
	Got    []message `json:"got,omitempty"`
}

type message struct {
	Ref        int               `json:"ref,omitempty"`
	At         int64             `json:"at"`
	Group      string            `json:"group"`
	Topic      string            `json:"topic"`
	ID         string            `json:"id"`
	Body       string            `json:"body"`
	Tag        string            `json:"tag,omitempty"`
	Keys       []string          `json:"keys,omitempty"`
	Lane       string            `json:"lane,omitempty"`
	Lite       string            `json:"lite,omitempty"`
	Fails      bool              `json:"fails,omitempty"`
	Attempt    int32             `json:"attempt"`
	Properties map[string]string `json:"properties,omitempty"`
}

type driver struct {
	config  rmq.Config
	timeout time.Duration // of a request

	mu       sync.Mutex
	out      *json.Encoder
	producer rmq.Producer
	simple   map[string]rmq.SimpleConsumer
	stops    map[string]func() error
	refs     []reference

	lite      sync.Map // of rmq.LitePushConsumer, by name
	suspended sync.Map // the ids of messages
}

// reference is a message that a simple consumer has.
type reference struct {
	consumer rmq.SimpleConsumer
	message  *rmq.MessageView
}

func main() {
	timeout, err := time.ParseDuration(os.Getenv("REQUEST_TIMEOUT") + "s")
	if err != nil {
		panic(err)
	}
	user := &credentials.SessionCredentials{AccessKey: os.Getenv("ROCKETMQ_ACCESS_KEY"), AccessSecret: os.Getenv("ROCKETMQ_SECRET_KEY")}
	d := &driver{out: json.NewEncoder(os.Stdout), simple: map[string]rmq.SimpleConsumer{}, stops: map[string]func() error{},
		timeout: timeout, config: rmq.Config{Endpoint: os.Args[1], Credentials: user}}
	var working sync.WaitGroup
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var r request
		if err := json.Unmarshal(in.Bytes(), &r); err != nil {
			panic(err)
		}
		working.Go(func() {
			a, err := d.do(&r)
			a.N = r.N
			if err != nil {
				a.Error = err.Error()
			}
			d.write(a)
		})
	}
	working.Wait()
	time.AfterFunc(20*time.Second, func() { os.Exit(0) }) // a push consumer may wait for the whole request timeout
	for _, stop := range d.stops {
		working.Go(func() { _ = stop() })
	}
	working.Wait()
}

func (d *driver) write(a answer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.out.Encode(a); err != nil {
		panic(err)
	}
}

func (d *driver) do(r *request) (answer, error) {
	switch r.Do {
	case "send":
		return d.send(r)
	case "recall":
		return d.recall(r)
	case "push":
		return answer{}, d.push(r)
	case "litePush":
		return answer{}, d.litePush(r)
	case "subscribe", "unsubscribe":
		return answer{}, d.subscribe(r)
	case "simple":
		return answer{}, d.start(r)
	case "receive":
		return d.receive(r)
	case "ack", "change":
		return answer{}, d.settle(r)
	case "stop":
		d.mu.Lock()
		stop := d.stops[r.Group]
		delete(d.stops, r.Group)
		d.mu.Unlock()
		return answer{}, stop()
	}
	panic("unknown request " + r.Do)
}

func view(group string, m *rmq.MessageView) message {
	v := message{At: time.Now().UnixMilli(), Group: group, Topic: m.GetTopic(), ID: m.GetMessageId(), Body: string(m.GetBody()), Keys: m.GetKeys(),
		Lite: m.GetLiteTopic(), Attempt: m.GetDeliveryAttempt(), Properties: m.GetProperties()}
	if tag := m.GetTag(); tag != nil {
		v.Tag = *tag
	}
	if lane := m.GetMessageGroup(); lane != nil {
		v.Lane = *lane
	}
	return v
}

// word returns the value that a body gives to a name, as in "a fails=2".
func word(body, name string) string {
	for w := range strings.FieldsSeq(body) {
		if value, ok := strings.CutPrefix(w, name+"="); ok {
			return value
		}
	}
	return ""
}
