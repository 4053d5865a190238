package remoting

import (
	"bytes"
	"encoding/binary"
	"testing"
)

func TestSizeClasses(t *testing.T) {
	capacities := map[int]int{}
	for base := readBufferMax; base <= 256<<20; base *= 2 {
		for step := range 32 {
			for _, size := range []int{base + step*(base/32) + 1, base + (step+1)*(base/32)} {
				class, capacity := sizeClass(size)
				if capacity < size || capacity > size+size/8 {
					t.Fatalf("%d bytes get a buffer of %d", size, capacity)
				}
				if other, ok := capacities[class]; ok && other != capacity {
					t.Fatalf("class %d has buffers of %d and of %d bytes", class, other, capacity)
				}
				capacities[class] = capacity
			}
		}
	}
}

// Invariant 3: a peer gets no more than twice what it has sent, whatever it announces.
func TestBufferGrowsToTwiceTheLastLargeFrame(t *testing.T) {
	tests := []struct {
		name                  string
		last, announced, want int
		budget                int64
	}{
		{name: "the first large frame", announced: 1 << 20, want: 2 * readBufferMin},
		{name: "a frame like the last", last: 300 << 10, announced: 310 << 10, want: 310 << 10},
		{name: "a much larger frame", last: 100 << 10, announced: 16 << 20, want: 200 << 10},
		{name: "a frame that is not large", last: 1 << 20, announced: readBufferMax, want: 2 * readBufferMin},
		{name: "the only frame, beyond the budget", last: 1 << 20, announced: 1 << 20, budget: 512 << 10, want: 1 << 20},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			o := &NewServer(ServerOptions{Limits: Limits{InFlightSize: test.budget}}).o
			f := frameReader{c: newConn(pipeEnd{}, o), buf: make([]byte, readBufferMin), w: readBufferMin, full: true, large: test.last}
			binary.BigEndian.PutUint32(f.buf, uint32(test.announced-4))
			if err := f.makeRoom(); err != nil {
				t.Fatal(err)
			}
			if len(f.buf) != test.want {
				t.Errorf("the buffer has %d bytes, want %d", len(f.buf), test.want)
			}
			want := int64(test.announced)
			if want <= readBufferMax {
				want = 0
			}
			if used := o.budget.Used(); used != want {
				t.Errorf("the budget counts %d bytes, want %d", used, want)
			}
			f.end()
			if o.budget.Used() != 0 {
				t.Errorf("the budget counts %d bytes after the end", o.budget.Used())
			}
		})
	}
}

// The bodies of responses, and of requests that a handler keeps, do not change while the buffers of recycled requests
// are used again.
func TestLargeBodiesStayIntactUntilRecycled(t *testing.T) {
	const calls = 24
	body := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, []int{70, 70, 200, 130}[i%4]<<10+i) }
	kept := make(chan *Request, calls)
	_, addr := listen(t, ServerOptions{Handler: HandlerFunc(func(r *Request) {
		r.Reply(&Command{Body: bytes.Clone(r.Body)})
		if r.Code%3 == 0 {
			kept <- r
		} else {
			r.Recycle()
		}
	})})
	c := NewConn(dial(t, addr), ClientOptions{})
	defer c.Close()
	var responses [calls]*Command
	for i := range responses {
		var err error
		if responses[i], err = c.Invoke(t.Context(), &Command{Code: int32(i), Body: body(i)}); err != nil {
			t.Fatal(err)
		}
	}
	for i, resp := range responses {
		if !bytes.Equal(resp.Body, body(i)) {
			t.Errorf("the body of response %d has changed", i)
		}
	}
	for range calls / 3 {
		if r := <-kept; !bytes.Equal(r.Body, body(int(r.Code))) {
			t.Errorf("the body of request %d has changed", r.Code)
		}
	}
}
