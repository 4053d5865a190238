package remoting

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Two servers share a budget for three large requests. Further ones are refused and their connections stay usable,
// small ones are served meanwhile, and a one-way request waits instead of being lost.
func TestLargeRequestsOfAllServersHaveOneBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, small = 1 << 20, 7
		shared, held := memory.NewBudget(5*size-size/2, nil), make(chan *Request, 10)
		o := ServerOptions{Requests: shared, Handler: HandlerFunc(func(r *Request) {
			if r.Code == small {
				r.Reply(&Command{})
			} else {
				held <- r
			}
		})}
		servers, body := []*Server{NewServer(o), NewServer(o)}, bytes.Repeat([]byte{0xff}, size)
		for i := range 3 {
			connect(t, servers[i%2]).send(Command{Body: body})
		}
		for i, length := range []int{size, size - 1, size/2 + 1} {
			p := connect(t, servers[i%2])
			go func() {
				p.send(Command{Opaque: 1, Body: body[:length]})
				p.send(Command{Opaque: 2, Code: small})
			}()
			if first, second := p.receive(), p.receive(); first.Opaque != 1 || first.Code != protocol.SystemBusy || second.Opaque != 2 || second.Code != 0 {
				t.Errorf("a request of %d bytes and a small one got %+v and %+v", length, first, second)
			}
		}
		oneway := connect(t, servers[0])
		go func() { oneway.send(Command{Flag: FlagOneway, Body: body}) }()
		time.Sleep(time.Minute) // in virtual time
		if len(held) != 3 {
			t.Fatalf("%d large requests were read", len(held))
		}
		for range 4 {
			r := <-held
			r.Discard()
			if !bytes.Equal(r.Body, body) {
				t.Error("a body has changed")
			}
		}
		if used := shared.Used(); used != 0 {
			t.Errorf("%d bytes are left", used)
		}
	})
}

// A client that trickles a large request, or reads a large reply slowly, keeps its memory only until others want it.
func TestSlowClientsDoNotKeepTheBudget(t *testing.T) {
	const size, step = 4 << 20, progress
	for _, slow := range []string{"request", "reply"} {
		t.Run(slow, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				large, request := make([]byte, size), Command{}
				var serve func(r *Request)
				serve = func(r *Request) {
					switch {
					case slow == "request":
						r.Reply(&Command{})
					case r.ReserveReply(size):
						r.Reply(&Command{Body: large})
					default:
						r.AwaitReply(size, func() { serve(r) })
					}
				}
				requests, replies := memory.NewBudget(size/2, nil), memory.NewBudget(size/2, nil)
				s := NewServer(ServerOptions{Requests: requests, Replies: replies, Handler: HandlerFunc(serve)})
				p := connect(t, s)
				move, stream := p.nc.Read, make([]byte, size)
				if slow == "request" {
					request.Body, move = large, p.nc.Write
					stream, _ = AppendFrame(nil, &request)
				} else {
					p.send(request)
				}
				given := make(chan struct{})
				go func() {
					defer close(given)
					for at := 0; at+step <= len(stream); at += step {
						if _, err := move(stream[at : at+step]); err != nil {
							return
						}
						time.Sleep(4 * time.Second) // in virtual time
					}
				}()
				time.Sleep(time.Minute) // in virtual time
				if s.Stats().Connections.Load() != 1 {
					t.Fatal("the slow client was given up although nobody waited")
				}
				other, began, refusals := connect(t, s), time.Now(), 0
				for ; ; refusals++ {
					sent := make(chan struct{})
					go func() { other.send(request); close(sent) }()
					code := other.receive().Code
					<-sent
					if code != protocol.SystemBusy {
						break
					}
				}
				if took := time.Since(began); refusals == 0 || took > 30*time.Second {
					t.Errorf("the other client was served after %v and %d refusals", took, refusals)
				}
				<-given
				synctest.Wait()
				if used := requests.Used() + replies.Used(); used != 0 {
					t.Errorf("%d bytes are left", used)
				}
			})
		})
	}
}
