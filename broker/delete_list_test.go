package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestDeletionsOfLists(t *testing.T) {
	everyWay(t, func(t *testing.T, g *testGroup, root *tenant, leader, at int) {
		all := []string{"a", "b", "c", "d"}
		for _, name := range all {
			root.makeTopicAndGroup(leader, name, name)
			root.wantCode(leader, protocol.Success, protocol.CodeUpdateConsumerOffset,
				fields("consumerGroup", name, "topic", "orders", "queueId", 0, "commitOffset", 0), nil)
		}
		g.pass(2 * time.Second)
		want := func(topics, groups, offsets string) {
			t.Helper()
			g.pass(time.Second)
			for _, m := range g.members {
				st := m.broker.State()
				without := func(gone func(string) bool) string { return fmt.Sprint(slices.DeleteFunc(slices.Clone(all), gone)) }
				got := [...]string{
					without(func(name string) bool { return st.Topic(name) == nil }),
					without(func(name string) bool { return st.Group(name) == nil }),
					without(func(name string) bool { return len(st.ConsumerOffsets(name)) == 0 }),
				}
				if want := [...]string{topics, groups, offsets}; got != want {
					t.Errorf("topics, consumer groups and offsets are %v, want %v", got, want)
				}
			}
		}
		deleteTopics := func(by *tenant, answer int32, names ...string) {
			t.Helper()
			by.wantCode(at, answer, protocol.CodeDeleteTopicInBrokerList, nil, protocol.TopicList{TopicList: names}.Encode())
		}
		deleteGroups := func(by *tenant, answer int32, clean bool, names ...string) {
			t.Helper()
			by.wantCode(at, answer, protocol.CodeDeleteSubscriptionGroupList, nil, protocol.GroupDeletions{GroupNameList: names, CleanOffset: clean}.Encode())
		}

		for _, bad := range [][]string{nil, {"a", ""}, {"a", "a b"}, slices.Repeat([]string{"a"}, 10_001)} {
			deleteTopics(root, protocol.InvalidParameter, bad...)
			deleteGroups(root, protocol.InvalidParameter, true, bad...)
		}
		deleteTopics(root, protocol.InvalidParameter, "a", "SCHEDULE_TOPIC_XXXX")
		deleteTopics(root, protocol.InvalidParameter, "a", "%LMQ%x")
		root.wantCode(at, protocol.SystemError, protocol.CodeDeleteTopicInBrokerList, nil, []byte("{"))
		root.wantCode(at, protocol.SystemError, protocol.CodeDeleteSubscriptionGroupList, nil, []byte("{"))
		deleteTopics(g.tenant("shop"), protocol.NoPermission, "orders", "a")
		deleteGroups(g.tenant("shop"), protocol.NoPermission, true, "billing", "a")
		want("[a b c d]", "[a b c d]", "[a b c d]")

		for range 2 { // a list may be sent again
			deleteTopics(root, protocol.Success, "b", "a", "b", "unknown")
			deleteGroups(root, protocol.Success, true, "a", "b", "unknown")
			deleteGroups(root, protocol.Success, false, "c")
			want("[c d]", "[d]", "[c d]")
		}
	})
}

// The leader is cut off when it has deleted the first of a long list.
func TestAListThatIsDeletedInPartIsInTheAuditLog(t *testing.T) {
	names := []string{"a"}
	for i := range 1000 {
		names = append(names, fmt.Sprint("b", i))
	}
	for code, body := range map[int32]protocol.Body{
		protocol.CodeDeleteTopicInBrokerList:     protocol.TopicList{TopicList: names},
		protocol.CodeDeleteSubscriptionGroupList: protocol.GroupDeletions{GroupNameList: names},
	} {
		three(t, func(t *testing.T, g *testGroup, leader int) {
			root := g.withTenants(leader)
			root.makeTopicAndGroup(leader, "a", "a")
			g.net.SetDefaultLatency(2 * time.Millisecond) // so that each deletion takes time
			g.pass(2 * time.Second)
			answer := make(chan *remoting.Command, 1)
			go func() {
				resp, _ := root.try(leader, code, nil, body.Encode()) // nil if the connection breaks
				answer <- resp
			}()
			st := g.members[leader].broker.State()
			for st.Topic("a") != nil && st.Group("a") != nil {
				g.pass(time.Millisecond)
			}
			g.isolate(leader)
			next := g.leader(leader)
			g.net.HealAll()
			if resp := <-answer; resp != nil && resp.Code == protocol.Success {
				t.Fatalf("request %d was not interrupted", code)
			}
			g.eventually("the audit record", func() bool {
				return slices.ContainsFunc(g.changes(next), func(c string) bool {
					return strings.Contains(c, "_LIST|") && strings.Contains(c, " of 1001 are deleted, those before ")
				})
			})
		})
	}
}
