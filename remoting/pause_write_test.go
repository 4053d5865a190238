package remoting

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// standstill is a socket of a process that stands still when a write has timed out, once.
type standstill struct {
	pipeEnd
	pause time.Duration
}

func (s *standstill) Write(b []byte) (int, error) {
	n, err := s.pipeEnd.Write(b)
	if err != nil {
		time.Sleep(s.pause)
		s.pause = 0
	}
	return n, err
}

// A client that was about to take an answer when this process stood still still gets it. One that takes nothing has no
// more time than before.
func TestAPauseMakesNoAnswerLate(t *testing.T) {
	for name, tt := range map[string]struct {
		reads bool
		want  error // why the connection ends; nil: the client has the answer
	}{"it reads": {true, nil}, "it does not": {false, errNotRead}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := net.Pipe()
				ended := make(chan error, 1)
				go func() {
					ended <- NewServer(ServerOptions{Handler: HandlerFunc(echo)}).ServeConn(t.Context(), &standstill{pipeEnd{theirs}, time.Minute})
				}()
				frame, _ := AppendFrame(nil, &Command{Body: make([]byte, 100)})
				ours.Write(frame)
				if tt.reads {
					time.Sleep(time.Minute / 2)
					if got, err := readFrame(ours); err != nil || len(got.Body) != 100 {
						t.Errorf("the client reads %d bytes, %v", len(got.Body), err)
					}
					ours.Close()
				}
				if err := <-ended; tt.want != nil && !errors.Is(err, tt.want) {
					t.Errorf("it ended because: %v, want %v", err, tt.want)
				}
				ours.Close()
			})
		})
	}
}
