package client

import (
	"errors"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAnExtendedTopicTakesItsSubscribersAlong(t *testing.T) {
	for name, addrs := range map[string][]string{"all broker groups": {"b0:10911", "b1:10911"}, "only the new one": {"b0:10911"}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, []string{"b0", "b1"}, func(t *testing.T, f *fakeCluster) {
				f.topics["T"] = 4
				topicAt(f, "b0", "", 0, -1)
				topicAt(f, "b1", `{"perm":6,"readQueueNums":4,"topicName":"T","writeQueueNums":4}`, 9, 7)
				var body string
				f.on("b0:10911", 17, func(r *remoting.Request) bool {
					if _, listed := r.Ext.Get(protocol.SubscribersField); listed {
						body = string(r.Body)
					}
					r.ReplyCode(0, "")
					return true
				})
				c := f.client("c")
				defer c.Close()
				if _, err := c.Admin().ChangeTopic(t.Context(), addrs, TopicChange{Name: "T"}); err != nil || body != `{"groupList":["G"]}` {
					t.Errorf("body %q, %v", body, err)
				}
				f.on("b1:10911", 300, refuse(16, "not for you"))
				if _, err := c.Admin().ChangeTopic(t.Context(), addrs, TopicChange{Name: "T"}); !IsCode(err, 16) || f.count("b0:10911", 17) != 1 {
					t.Errorf("without knowing the subscribers: %v, after %d requests to create the topic", err, f.count("b0:10911", 17))
				}
			})
		})
	}
}

func TestEverywhereMissesAnExpectedGroupThatTheNameServerDoesNotKnow(t *testing.T) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		c.opts.ExpectedGroups = map[string][]string{"C": {"b0", "b1"}}
		nothing := func() error { return nil }
		if err := c.Admin().Everywhere(t.Context(), "", nothing); !errors.Is(err, ErrLeftOut) || !strings.Contains(err.Error(), "b1") ||
			strings.Contains(err.Error(), "b0") {
			t.Errorf("all clusters: %v", err)
		}
		if err := c.Admin().Everywhere(t.Context(), "Other", nothing); err != nil {
			t.Errorf("another cluster: %v", err)
		}
	})
}

func TestARefusingNameServerMattersOnlyIfItKeepsTheRoute(t *testing.T) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		f.topics["T"], f.topics["kept"] = 4, 4
		f.on("ns:9876", 216, refuse(16, "not from there"))
		if err := c.Admin().DeleteTopic(t.Context(), "", "T"); err != nil {
			t.Errorf("the broker has withdrawn the route: %v", err)
		}
		f.on("b0:10911", 215, func(r *remoting.Request) bool { r.ReplyCode(0, ""); return true })
		if err := c.Admin().DeleteTopic(t.Context(), "", "kept"); err == nil ||
			!strings.Contains(err.Error(), "deleted on the brokers, but NameServer ns:9876 still has its route") {
			t.Errorf("the route is still there: %v", err)
		}
	})
}
