package client

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A broker group that never answers leaves time for the others.
func TestAHungGroupDoesNotKeepTheOthersFromAChange(t *testing.T) {
	bubble(t, []string{"b0", "b1", "b2"}, func(t *testing.T, f *fakeCluster) {
		for _, hung := range []string{"b0:10911", "b1:10911"} {
			f.on(hung, 17, func(r *remoting.Request) bool { context.AfterFunc(f.ctx, r.Discard); return true })
		}
		c := f.client("c", func(o *Options) { o.Insist = 10 * time.Second })
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := c.Admin().CreateTopic(ctx, "C", TopicSpec{Name: "T"})
		if err == nil || !strings.Contains(err.Error(), "broker b0") || !strings.Contains(err.Error(), "broker b1") ||
			strings.Contains(err.Error(), "broker b2") || f.topics["T"] == 0 {
			t.Errorf("%d queues: %v", f.topics["T"], err)
		}
	})
}

// What would do harm when it is done twice, and what is about one member, is asked once.
func TestWhatIsNotRepeated(t *testing.T) {
	for _, code := range []int32{protocol.CodeSendMessageV2, protocol.CodeConsumerSendMsgBack, protocol.CodeConsumeMessageDirectly,
		protocol.CodeGetBrokerRuntimeInfo} {
		bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
			f.on("b0:10911", code, func(r *remoting.Request) bool { r.Discard(); r.Conn.Close(); return true })
			c := f.client("c", func(o *Options) { o.Insist = 10 * time.Second })
			defer c.Close()
			if _, err := c.Admin().Cluster(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Invoke(t.Context(), "b0:10911", code, nil, nil); OutcomeOf(err) != Unknown || f.count("b0:10911", code) != 1 {
				t.Errorf("code %d: asked %d times: %v", code, f.count("b0:10911", code), err)
			}
		})
	}
}
