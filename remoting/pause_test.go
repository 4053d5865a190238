package remoting

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// halting is a socket of a process that stands still when a read has timed out, once: the reader learns of it late, and
// what came meanwhile lies there.
type halting struct {
	pipeEnd
	pause time.Duration
}

func (h *halting) Read(b []byte) (int, error) {
	n, err := h.pipeEnd.Read(b)
	if err != nil {
		time.Sleep(h.pause)
		h.pause = 0
	}
	return n, err
}

func TestAPauseMakesNobodyLate(t *testing.T) {
	frame, _ := AppendFrame(nil, &Command{Body: make([]byte, 100)})
	for name, tt := range map[string]struct {
		before, during []byte // what the client sends
		want           error  // why the connection ends; nil: it is answered
	}{
		"a frame":         {nil, frame, nil},
		"half a frame":    {frame[:50], frame[50:], nil},
		"nothing":         {nil, nil, errIdle},
		"nothing further": {frame[:50], nil, errFrameTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := net.Pipe()
				ended := make(chan error, 1)
				go func() {
					ended <- NewServer(ServerOptions{Handler: HandlerFunc(echo)}).ServeConn(t.Context(), &halting{pipeEnd{theirs}, time.Hour})
				}()
				ours.Write(tt.before)
				time.Sleep(time.Hour / 2)
				ours.Write(tt.during)
				got, err := readFrame(ours)
				if answered := err == nil && len(got.Body) == 100; answered != (tt.want == nil) {
					t.Errorf("the client reads %d bytes, %v", len(got.Body), err)
				}
				ours.Close()
				if err := <-ended; tt.want != nil && err != tt.want {
					t.Errorf("it ended because: %v, want %v", err, tt.want)
				}
			})
		})
	}
}
