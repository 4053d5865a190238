package proxy

import (
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// An ordered consumer keeps the messages that have failed, but they occupy no listener.
func TestFailingMessagesDoNotSlowAnotherMessageGroup(t *testing.T) {
	for _, failing := range []int{0, 3 * defaultListeners} {
		work := func(job int) (time.Duration, bool) { return 10 * time.Millisecond, job >= failing }
		withTeam(t, true, work, func(t *testing.T, w *team) {
			w.offer(failing)
			w.join(defaultListeners)
			pass(time.Minute)
			const count = 100
			app, key := w.cluster.dial(0), "healthy"
			for i := range count {
				m := newMessage("T", fmt.Sprint(i), func(s *pb.SystemProperties) { s.MessageType, s.MessageGroup = pb.MessageType_FIFO, &key })
				m.Body = fmt.Append(nil, failing+i)
				send(t, app, m, pb.Code_OK)
			}
			pass(3 * time.Second)
			if finished := w.Report().Finished[0]; finished != count {
				t.Errorf("beside %d failing messages, %d of %d others are finished", failing, finished, count)
			}
		})
	}
}
