package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
)

// noRouteYet: the NameServer does not tell the route, since it has just been started.
const noRouteYet = "no route yet"

// fates are what can become of one attempt to send. Of those that are executed the client gets no answer, or one that
// says nothing.
var fates = map[string]struct {
	executed bool
	answer   func(*remoting.Request) bool // nil: the broker's address is dead
}{
	"dead":                  {false, nil},
	noRouteYet:              {false, refuse(16, "forbidden")}, // by the route of an earlier attempt
	"refused":               {false, refuse(16, "forbidden")},
	"unknown topic":         {false, refuse(17, "no such topic")},
	"stored, then the end":  {true, func(r *remoting.Request) bool { r.Discard(); r.Conn.Close(); return true }},
	"stored, lost office":   {true, refuse(14, "not the leader any more")},
	"stored, never said so": {true, func(r *remoting.Request) bool { time.AfterFunc(time.Minute, r.Discard); return true }},
}

// sendThrough sends one message whose attempts have the fates, one after the other.
func sendThrough(t *testing.T, o ProducerOptions, sequence []string) (r SendResult, err error) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		f.topics["T"] = 1
		c := f.client("c")
		defer c.Close()
		attempt := -1
		f.on("ns:9876", 105, func(r *remoting.Request) bool { // each attempt asks for the route
			attempt++
			if sequence[attempt] == noRouteYet {
				return refuse(1, "name server not ready")(r)
			}
			f.leaders["b0"] = "b0:10911"
			if fates[sequence[attempt]].answer == nil {
				f.leaders["b0"] = "nobody:10911"
			}
			return false
		})
		f.on("b0:10911", 310, func(r *remoting.Request) bool { return fates[sequence[attempt]].answer(r) })
		r, err = c.NewProducer(o).Send(t.Context(), &Message{Topic: "T", Body: []byte("x")})
		elapse(time.Minute)
	})
	return r, err
}

// A send that may have been stored by any of its attempts is unknown; one that none of them can have stored is not
// sent.
func TestTheOutcomeIsThatOfAllAttempts(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	names := sortedKeys(fates)
	for range 200 {
		sequence := make([]string, 1+rng.IntN(4))
		for i := range sequence {
			sequence[i] = names[rng.IntN(len(names))]
		}
		want := NotSent
		if slices.ContainsFunc(sequence, func(name string) bool { return fates[name].executed }) {
			want = Unknown
		}
		retries := len(sequence) - 1
		if retries == 0 {
			retries = -1 // 0 stands for the default
		}
		r, err := sendThrough(t, ProducerOptions{Retries: retries, RetryWait: time.Millisecond, NoAutoCreate: true}, sequence)
		if r.Attempts != len(sequence) || OutcomeOf(err) != want {
			t.Fatalf("%s: %d attempts, outcome %v, want %v: %v", strings.Join(sequence, "; "), r.Attempts, OutcomeOf(err), want, err)
		}
	}
}

// The same holds for a request that goes from one NameServer to the next, and the error still tells what the last one
// said.
func TestTheOutcomeIsThatOfAllNameServers(t *testing.T) {
	for _, c := range []struct {
		name    string
		servers []string
		want    Outcome
	}{
		{"nobody is there", []string{"dead:1", "dead:2"}, NotSent},
		{"one took it and fell silent, the next is dead", []string{"ns:9876", "dead:1"}, Unknown},
		{"one took it and fell silent, the next refuses", []string{"ns:9876", "b0:10911"}, Unknown},
		{"one is dead, the next refuses", []string{"dead:1", "b0:10911"}, NotSent},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
				cl := f.client("c", func(o *Options) { o.NameServers = c.servers })
				defer cl.Close()
				f.on("ns:9876", 100, func(r *remoting.Request) bool { r.Discard(); r.Conn.Close(); return true })
				f.on("b0:10911", 100, refuse(16, "forbidden"))
				_, err := cl.InvokeNameServer(context.Background(), 100, nil, nil)
				if OutcomeOf(err) != c.want {
					t.Errorf("outcome %v, want %v: %v", OutcomeOf(err), c.want, err)
				}
				if refused := c.servers[1] == "b0:10911"; IsCode(err, 16) != refused || errors.Is(err, ErrNoNameServer) == refused {
					t.Errorf("the error hides the last answer: %v", err)
				}
			})
		})
	}
}
