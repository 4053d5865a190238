package migrate

import (
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestTopicIsCopiedWholeIfItMayHaveLightQueues(t *testing.T) {
	for name, c := range map[string]struct {
		raftState, config string
		listResponse      int32
		want              bool
	}{
		"RocketMQ is not asked for a list": {"", "enableLmq=false", protocol.SystemError, false},
		"RocketMQ with light queues":       {"", "enableLmq=true", protocol.SystemError, true},
		"raftmq before light queues":       {"leader", "", protocol.RequestCodeNotSupported, false},
		"the user may not list them":       {"leader", "", protocol.NoPermission, true},
	} {
		old := startRocketMQ(t)
		old.change(func() {
			old.runtime["raftState"], old.config, old.refuses[lightadmin.CodeList] = c.raftState, c.config, c.listResponse
		})
		m := &Mirror{from: old.Client}
		if got, err := m.askForLightQueues(t.Context(), old.addr, "t"); got != c.want || err != nil {
			t.Errorf("%s: %t, %v", name, got, err)
		}
	}
}

func TestCostlyRequestsDoNotGrowWithTheQueues(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	requests := map[int32]int{}
	old.change(func() {
		old.groups = []string{"billing"}
		old.before = func(code int32) { requests[code]++ }
		for i := range 50 {
			old.store(fmt.Sprint("T", i), 0, "read")
			old.commit("billing", fmt.Sprint("T", i), 1)
		}
		old.holds = func() bool { return true }
	})
	once(t, old.Client, new.Client)

	old.change(func() {
		for _, code := range []int32{protocol.CodeGetBrokerRuntimeInfo, protocol.CodeGetBrokerConfig} {
			if requests[code] != 3 {
				t.Errorf("%d requests with code %d, want one for the copiers and two for the report", requests[code], code)
			}
		}
	})
}

func TestMessageForSeveralLightQueuesIsSentAlone(t *testing.T) {
	one := &message.Message{Properties: message.SetProperty("", message.PropertyMultiDispatch, "%LMQ%a")}
	several := &message.Message{Properties: message.SetProperty("", message.PropertyMultiDispatch, "%LMQ%a,%LMQ%b")}
	all := []*message.Message{one, one, several, one}
	for from, want := range []int{2, 1, 1, 1} {
		if got := together(all[from:]); got != want {
			t.Errorf("the batch from message %d has %d, want %d", from, got, want)
		}
	}
}
