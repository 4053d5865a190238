package client

import (
	"testing"

	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestOwnRequestsThatRocketMQCannotAuthorizeAreNotSupported(t *testing.T) {
	const noContext, noRule = "authorization context is empty.", "User:shop has no permission to access Cluster:c"
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		for _, test := range []struct {
			request int32
			remark  string
			want    int32
		}{
			{reqcode.GroupSummaries, noContext, protocol.RequestCodeNotSupported},
			{reqcode.GetGroupInstances, noContext, protocol.RequestCodeNotSupported},
			{reqcode.GroupSummaries, noRule, protocol.NoPermission},
			{protocol.CodeGetTimerMetrics, noContext, protocol.NoPermission}, // a migration must not conclude that there is no timer
			{protocol.CodePopMessage, noContext, protocol.NoPermission},
		} {
			f.on("b0:10911", test.request, refuse(protocol.NoPermission, test.remark))
			if _, err := c.Invoke(t.Context(), "b0:10911", test.request, nil, nil); !IsCode(err, test.want) {
				t.Errorf("%+v: %v", test, err)
			}
		}
	})
}
