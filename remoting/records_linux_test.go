package remoting

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// By TLS, too, a client may take an answer in the last part of its time, and after a pause of this process it has that
// part.
func TestAPauseMakesNoAnswerBelowTLSLate(t *testing.T) {
	config := selfSigned(t)
	const limit = 10 * time.Second
	for name, tt := range map[string]struct {
		reads time.Duration // when the client does; 0: never
		pause bool          // this process stands still at first
		want  error
	}{
		"in time":       {limit - limit/lastPart/2, false, nil},
		"after a pause": {limit / 2, true, nil},
		"never":         {0, false, errNotRead},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := net.Pipe()
				defer ours.Close()
				opened, ended := make(chan *Conn, 1), make(chan error, 1)
				s := NewServer(ServerOptions{Handler: HandlerFunc(echo), Limits: Limits{WriteTimeout: limit}, OnOpen: func(c *Conn) { opened <- c }})
				go func() { ended <- s.ServeConn(t.Context(), tls.Server(theirs, config)) }()
				nc := tls.Client(ours, &tls.Config{InsecureSkipVerify: true}) // the server is this test
				frame, _ := AppendFrame(nil, &Command{Body: make([]byte, 100)})
				nc.Write(frame)
				synctest.Wait()
				if tt.pause {
					(<-opened).writer.records.look(time.Now().Add(time.Hour))
				}
				if tt.want != nil {
					if err := <-ended; !errors.Is(err, tt.want) {
						t.Errorf("it ended because: %v, want %v", err, tt.want)
					}
					return
				}
				time.Sleep(tt.reads)
				if got, err := readFrame(nc); err != nil || len(got.Body) != 100 {
					t.Errorf("the client reads %d bytes, %v", len(got.Body), err)
				}
				nc.Close()
				<-ended
			})
		})
	}
}
