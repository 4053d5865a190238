package broker

import (
	"reflect"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/dispatch"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestEveryRuleIsComplete(t *testing.T) {
	seen := map[int32]bool{}
	for _, f := range features {
		for _, r := range f.rules() {
			if r.Class == 0 || r.Follower == 0 || r.Handle == nil || seen[r.Code] != (r.Claims != nil) {
				t.Errorf("%d lacks a class, a follower rule or a handler, has two main rules, or has a variant before its main rule: %+v", r.Code, r)
			}
			seen[r.Code] = true
			if info, known := protocol.Lookup(r.Code); known != (r.Class != protocol.Peer && r.Name == "") || known && info.To&protocol.ToBroker == 0 {
				t.Errorf("%d %s is not for brokers", r.Code, info.Name)
			}
		}
	}
	for code, class := range map[int32]protocol.Class{protocol.CodeSendMessageV2: protocol.Produce, protocol.CodePullMessage: protocol.Consume,
		protocol.CodeHeartBeat: protocol.Public, protocol.CodeUpdateAndCreateTopic: protocol.Admin, protocol.CodeUpdateBrokerConfig: protocol.Admin} {
		if r := startingRules()[code]; r.Class != class {
			t.Errorf("%d is %s", code, r.Class)
		}
	}
}

// A handler reaches what it took from the member, and through none of that the member.
func TestHandlersHaveNoWayToTheMember(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, h := range g.members[0].broker.member.Load().handlers {
			of := reflect.TypeOf(h).Elem()
			for i := range of.NumField() {
				switch f := of.Field(i); f.Type {
				case reflect.TypeFor[*member](), reflect.TypeFor[*Broker](), reflect.TypeFor[*dispatch.Dispatcher](), reflect.TypeFor[*dispatch.Member]():
					t.Errorf("%v.%s is a %v", of, f.Name, f.Type)
				}
			}
		}
	})
}

// A follower may not have applied yet what was just made, so "there is no such thing" is the leader's to say (found by killing the leader
// right after a group was made: the member whose turn it was answered 26).
func TestNotFoundIsTheLeadersToSay(t *testing.T) {
	table := startingRules()
	for _, code := range []int32{protocol.CodeGetTopicConfig, protocol.CodeGetSubscriptionGroupConfig, protocol.CodeQueryConsumerOffset, protocol.CodeGetConsumerListByGroup} {
		if r := table[code]; r.Follower != rpc.FollowerForwards || !r.ConfirmLeader {
			t.Errorf("%d: a follower %v, confirmed %v", code, r.Follower, r.ConfirmLeader)
		}
	}
}
