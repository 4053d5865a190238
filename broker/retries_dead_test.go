package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestADeadLetterThatIsSentAgain: a consumer gives up a message and sends it on through a follower, whose answer is lost with its connection.
func TestADeadLetterThatIsSentAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		tried  int // times of 16
		orders bool
	}{"tried too often": {tried: 17}, "of a group that consumes in order": {tried: 1, orders: true}} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				follower := (leader + 1) % 3
				g.send(leader, "T", 0, "", "x", protocol.Success)
				g.call(leader, 34, nil, consumerHeartbeat("c", "g", "T"))
				if tt.orders {
					newOrderly(g, "orders").lock(leader, 0)
				}
				giveUp := func(i int, id string) (answered bool) {
					ext := sendFields(message.RetryPrefix+"g", 0, unique(id, message.PropertyDelay, "4"), "j", tt.tried, "l", 16)
					resp, err := g.try(i, protocol.CodeSendMessageV2, ext, []byte("x"))
					return err == nil && resp.Code == protocol.Success
				}
				letters := func() int {
					s := g.members[leader].broker.State()
					return int(s.Range(consumequeue.Key{Topic: s.Topic(message.DLQPrefix + "g").ID}).Max)
				}
				if !giveUp(leader, "the topic is there") || !giveUp(follower, "streams are open") || letters() != 2 {
					t.Fatal("no dead letters")
				}
				g.pass(5 * time.Second)
				g.net.CutOneWay(g.members[follower].name, "client")
				first := make(chan bool, 1)
				go func() { first <- giveUp(follower, "A") }()
				g.eventually("the first is stored", func() bool { return letters() > 2 })
				g.leaves(follower)
				g.net.HealAll()
				if <-first {
					t.Error("it was answered")
				}
				if !giveUp(leader, "A") || letters() != 3 {
					t.Errorf("%d dead letters", letters()-2)
				}
			})
		})
	}
}
