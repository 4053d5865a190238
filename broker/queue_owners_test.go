package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestTheLeaderKnowsWhoConsumesAQueue(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		first, second := attachFrom(g, "10.1.0.1", "first"), attachFrom(g, "10.1.0.2", "second")
		beat := func() {
			first.ask(leader, protocol.CodeHeartBeat, nil, consumerHeartbeat("first", "g", "T"))
			second.ask(leader, protocol.CodeHeartBeat, nil, consumerHeartbeat("second", "g", "T"))
		}
		commit := fields("consumerGroup", "g", "topic", "T", "queueId", 0, "commitOffset", 0)
		g.send(leader, "T", 0, "", "waits", protocol.Success)

		for _, step := range []struct {
			name, owner string
			do          func()
		}{
			{"nobody has pulled", "", beat},
			{"a pull", "first", func() { first.ask(leader, protocol.CodePullMessage, pullFields("g", "T", 0, 0), nil) }},
			{"another client's pull", "second", func() { second.ask(leader, protocol.CodePullMessage, pullFields("g", "T", 0, 0), nil) }},
			{"the former owner's last commit", "second", func() { first.ask(leader, protocol.CodeUpdateConsumerOffset, commit, nil) }},
			{"the owner is stuck and silent", "second", func() {
				for range 8 {
					g.pass(30 * time.Second)
					beat()
				}
			}},
			{"its successor only commits", "first", func() { first.ask(leader, protocol.CodeUpdateConsumerOffset, commit, nil) }},
			{"the owner leaves", "", func() {
				first.ask(leader, protocol.CodeUnregisterClient, fields("clientID", "first", "consumerGroup", "g"), nil)
			}},
		} {
			step.do()
			for member := range g.members {
				owners, got := g.instances(member).Owners, ""
				for _, o := range owners {
					got += o.Client
				}
				if owners == nil || got != step.owner {
					t.Errorf("%s: member %d lists %#v, want %q", step.name, member, owners, step.owner)
				}
			}
		}
	})
}
