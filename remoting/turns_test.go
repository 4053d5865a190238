package remoting

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestParkedRequestsHoldUpNoOther: however many requests of a connection wait for something to happen, the next is
// read, until so many are being answered.
func TestParkedRequestsHoldUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var parked, served []*Request
		refused := 0
		s := NewServer(ServerOptions{Limits: Limits{InFlight: 2}, Handler: HandlerFunc(func(r *Request) {
			switch {
			case r.Code != 11:
				served = append(served, r)
			case r.Park():
				if !r.Park() {
					t.Error("a parked request is refused when it parks again")
				}
				parked = append(parked, r)
			default:
				refused++
				r.ReplyCode(protocol.SystemBusy, "")
			}
		})})
		p := connect(t, s)
		go func() {
			for range 2 * parkedMax {
				p.send(Command{Code: 11, Flag: FlagOneway})
			}
			p.send(Command{Code: 11, Flag: FlagOneway}, Command{Code: 34, Flag: FlagOneway}, Command{Code: 34, Flag: FlagOneway}, Command{Code: 34, Flag: FlagOneway})
		}()
		synctest.Wait()
		if len(parked) != 2*parkedMax || refused != 1 || len(served) != 2 {
			t.Fatalf("%d are parked, %d refused, %d others read", len(parked), refused, len(served))
		}
		served[0].Discard()
		synctest.Wait()
		if len(served) != 3 {
			t.Fatalf("%d others were read when one had been answered", len(served))
		}
		served[1].Discard()
		served[2].Discard()
		drained := make(chan struct{})
		go func() { s.Drain(t.Context()); close(drained) }()
		synctest.Wait()
		select {
		case <-drained:
			t.Error("drained although requests are parked")
		default:
		}
		for _, r := range parked {
			r.Discard()
		}
		<-drained
		if n := s.Stats().InFlight.Load(); n != 0 {
			t.Errorf("%d requests are still counted", n)
		}
	})
}

// answersInTurn makes answers of a size, each when it is the request's turn, and notes which it has made.
type answersInTurn struct {
	size  int
	mu    sync.Mutex
	made  []int32
	large int // of made, those that do not fail
}

func (a *answersInTurn) Serve(r *Request) {
	answer := func() {
		a.mu.Lock()
		a.made = append(a.made, r.Opaque)
		if r.Code != 1 {
			a.large++
		}
		a.mu.Unlock()
		if r.Code == 1 {
			panic("one that fails")
		}
		r.Reply(&Command{Body: make([]byte, a.size)})
	}
	if !r.AwaitTurn(answer) {
		defer r.Recover()
		answer()
	}
}

func (a *answersInTurn) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.made)
}

func (a *answersInTurn) countLarge() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.large
}

// TestLargeAnswersAreMadeInTurn: a client asks for 100 large answers at once and takes them slowly. Few are made before
// it takes them, each comes, about in the order in which they were asked for, and one that fails holds up none.
func TestLargeAnswersAreMadeInTurn(t *testing.T) {
	const rate, size, asked = 1 << 20, 1 << 20, 100
	const most = turnsAtOnce + 1 // as many are made at once, and one is on its way
	a := &answersInTurn{size: size}
	slowly(t, rate, ServerOptions{Handler: a}, ClientOptions{}, func(t *testing.T, s *Server, client *Client) {
		c, err := client.Conn(t.Context(), "server:1")
		if err != nil {
			t.Fatal(err)
		}
		var came []int32
		var large int
		var calls sync.WaitGroup
		for i := range asked {
			calls.Add(1)
			c.Go(&Command{Code: int32(i % 2)}, time.Hour, func(resp *Command, err error) {
				defer calls.Done()
				if err != nil || (resp.Code == 0) != (i%2 == 0) {
					t.Errorf("request %d: %v, %v", i, resp, err)
					return
				}
				came = append(came, resp.Opaque)
				if resp.Code == 0 {
					large++
				}
				if ahead := a.countLarge() - large; ahead > most {
					t.Errorf("%d large answers were made before they could be sent", ahead)
				}
			})
		}
		calls.Wait()
		inOrder := slices.Sorted(slices.Values(came))
		for i, opaque := range came {
			if place := slices.Index(inOrder, opaque); len(came) != asked || max(place-i, i-place) > 2*turnsAtOnce {
				t.Fatalf("%d answers came, in the order %v", len(came), came)
			}
		}
	})
}

// TestASlowAnswerHoldsUpNoOther: a client that has once taken its answers slowly asks for what lies on a slow disk, and
// always has as many requests under way. Requests that had to wait are answered beside each other from then on, too.
func TestASlowAnswerHoldsUpNoOther(t *testing.T) {
	const underWay, asked, disk = 16, 400, 100 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(ServerOptions{Handler: HandlerFunc(func(r *Request) {
			answer := func() {
				if r.Code == 1 {
					time.Sleep(disk)
				}
				r.Reply(&Command{Body: make([]byte, 256<<10)})
			}
			if !r.AwaitTurn(answer) {
				go answer()
			}
		})})
		p := connect(t, s)
		for range underWay { // it reads nothing yet
			p.send(Command{})
			synctest.Wait()
		}
		next, err := AppendFrame(nil, &Command{Code: 1})
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for i := range asked {
			p.receive()
			if i < asked-underWay {
				go p.nc.Write(next)
			}
		}
		if took, most := time.Since(began), asked*disk/4+time.Second; took > most {
			t.Errorf("%d answers took %v, want %v at most", asked, took, most)
		}
	})
}

// TestAWaitingRequestEndsWithItsConnection: nothing is made for a client that has gone.
func TestAWaitingRequestEndsWithItsConnection(t *testing.T) {
	a := &answersInTurn{size: 1 << 20}
	slowly(t, 1<<20, ServerOptions{Handler: a}, ClientOptions{}, func(t *testing.T, s *Server, client *Client) {
		c, err := client.Conn(t.Context(), "server:1")
		if err != nil {
			t.Fatal(err)
		}
		for range 100 {
			c.Go(&Command{}, time.Hour, func(*Command, error) {})
		}
		time.Sleep(10 * time.Second)
		c.Close()
		time.Sleep(time.Minute)
		if made := a.count(); made > 20 || s.Stats().InFlight.Load() != 0 {
			t.Errorf("%d answers were made, %d requests are still counted", made, s.Stats().InFlight.Load())
		}
	})
}

// TestAnswersOfAllConnectionsHaveOneBudget: many clients ask for much and take nothing for a while. What waits for them
// stays near the bound, one that takes its answers gets them meanwhile, and the others get theirs when they read.
func TestAnswersOfAllConnectionsHaveOneBudget(t *testing.T) {
	const clients, asked, size, budget = 40, 30, 10_000, 1_000_000
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(ServerOptions{Limits: Limits{InFlightSize: budget}, Handler: HandlerFunc(func(r *Request) { r.Reply(&Command{Body: make([]byte, size)}) })})
		var peers []*peer
		for range clients {
			p := connect(t, s)
			peers = append(peers, p)
			go func() {
				for range asked {
					p.send(Command{})
				}
			}()
		}
		synctest.Wait()
		if waits := s.o.unread.Load(); waits > budget+clients*(size+writeBufferSize) || waits < budget/2 {
			t.Errorf("%d bytes of answers wait", waits)
		}
		reader := connect(t, s)
		for range asked {
			reader.send(Command{})
			reader.receive()
		}
		for _, p := range peers {
			for range asked {
				if got := p.receive(); len(got.Body) != size {
					t.Fatalf("%+v", got)
				}
			}
		}
	})
}
