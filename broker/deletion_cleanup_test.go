package broker

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// kept counts what is in each map and slice that the parts of a member have, by the way to it.
type kept struct {
	entries map[string]int
	seen    map[uintptr]bool
}

func tablesOf(m *member) map[string]int {
	t := kept{map[string]int{}, map[uintptr]bool{}}
	t.walk("member", reflect.ValueOf(m))
	return t.entries
}

func (t *kept) walk(name string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() || t.seen[v.Pointer()] || !strings.HasSuffix(v.Type().Elem().PkgPath(), "raftmq/broker") {
			return
		}
		t.seen[v.Pointer()] = true
		t.walk(name, v.Elem())
	case reflect.Interface:
		if !v.IsNil() {
			t.walk(name, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			t.walk(name+"."+v.Type().Field(i).Name, v.Field(i))
		}
	case reflect.Map:
		t.entries[name] += v.Len()
		for entries := v.MapRange(); entries.Next(); {
			t.walk(name+"[]", entries.Value())
		}
	case reflect.Slice:
		t.entries[name] += v.Len()
		for i := range min(v.Len(), 1000) {
			t.walk(name+"[]", v.Index(i))
		}
	}
}

// boundedTable has the newest changes of the topic table, changesMax at most.
const boundedTable = "member.registrar.topics.changes"

// TestWhatWasDeletedIsForgotten: topics, groups and clients come and go, and nothing of them stays in the memory of the
// leader.
func TestWhatWasDeletedIsForgotten(t *testing.T) {
	race.SkipLong(t)
	const many = 50
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		comeAndGo := func(first int) {
			for i := first; i < first+many; i++ {
				topic, group := fmt.Sprint("topic", i), fmt.Sprint("group", i)
				client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
				call := func(code int32, ext protocol.Fields, body []byte) {
					t.Helper()
					resp, err := client.Invoke(t.Context(), g.members[0].addr(), &remoting.Command{Code: code, Version: 401, Ext: ext, Body: body})
					if err != nil {
						t.Fatalf("request %d: %v", code, err)
					}
					if resp.Code != protocol.Success && code != protocol.CodePullMessage {
						t.Fatalf("request %d: %d %q", code, resp.Code, resp.Remark)
					}
				}
				call(protocol.CodeHeartBeat, nil, consumerHeartbeat(fmt.Sprint("client", i), group, topic))
				call(protocol.CodeSendMessageV2, sendFields(topic, 0, unique(topic)), []byte("x"))
				call(protocol.CodePullMessage, pullFields(group, topic, 0, 0), nil)
				call(protocol.CodePopMessage, popFields(group, topic), nil)
				call(protocol.CodeUpdateConsumerOffset, fields("consumerGroup", group, "topic", topic, "queueId", 0, "commitOffset", 1), nil)
				_ = client.Close()
				g.administer(0, protocol.CodeDeleteTopicInBroker, fields("topic", topic))
				g.administer(0, protocol.CodeDeleteSubscriptionGroup, fields("groupName", group, "cleanOffset", true))
			}
			g.pass(10 * time.Minute)
			synctest.Wait()
		}
		comeAndGo(0)
		before := tablesOf(g.members[0].broker.member.Load())
		comeAndGo(many)
		for name, n := range tablesOf(g.members[0].broker.member.Load()) {
			if n >= before[name]+many && !strings.HasPrefix(name, boundedTable) {
				t.Errorf("%s has grown from %d to %d entries", name, before[name], n)
			}
		}
	})
}
