// Driver runs the stock Go client of the remoting protocol with its default settings, on requests in the format of the
// gRPC drivers (test/compat/v5/doc.go). It knows "send", "push", "orderly" and "stop".
//
//	driver NAMESRV
//
// ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY are its credentials. Every producer and consumer has an instance name of
// its own, because the client passes transaction checks only to the first user of an instance.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

type request struct {
	N, After                              int
	Do, Topic, Group, Body, Lane, Verdict string
}

type answer struct {
	N     int        `json:"n,omitempty"`
	Error string     `json:"error,omitempty"`
	Got   []delivery `json:"got,omitempty"`
}

type delivery struct {
	Group string `json:"group"`
	Body  string `json:"body"`
	Fails bool   `json:"fails"`
}

type driver struct {
	nameServers    []string
	credentials    primitive.Credentials
	plain, ordered rocketmq.Producer
	transactional  rocketmq.TransactionProducer
	consumers      sync.Map // by consumer group
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: driver NAMESRV")
	}
	rlog.SetLogLevel("warn")

	d := &driver{
		nameServers: strings.Split(os.Args[1], ";"),
		credentials: primitive.Credentials{AccessKey: os.Getenv("ROCKETMQ_ACCESS_KEY"), SecretKey: os.Getenv("ROCKETMQ_SECRET_KEY")},
	}
	if err := d.startProducers(); err != nil {
		log.Fatal(err)
	}

	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var r request
		if err := lines.Decode(&r); err != nil {
			log.Fatal(err)
		}
		go func() {
			a := answer{N: r.N}
			if err := d.serve(r); err != nil {
				a.Error = err.Error()
			}
			write(a)
		}()
	}
}

func (d *driver) serve(r request) error {
	switch r.Do {
	case "send":
		return d.send(r)
	case "push", "orderly":
		return d.consume(r)
	case "stop":
		return d.stop(r.Group)
	}
	return fmt.Errorf("unknown request %q", r.Do)
}

// write prints a line with a single write, so goroutines may call it together.
func write(a answer) {
	if err := json.NewEncoder(os.Stdout).Encode(a); err != nil {
		log.Fatal(err)
	}
}

// word returns the value that a body gives to a name, as in "a fails=2".
func word(body []byte, name string) string {
	for word := range strings.SplitSeq(string(body), " ") {
		if value, ok := strings.CutPrefix(word, name+"="); ok {
			return value
		}
	}
	return ""
}
