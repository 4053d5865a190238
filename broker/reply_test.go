package broker

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/produce"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const repliesTopic = "DefaultCluster_REPLY_TOPIC"

// asker is a producer that waits for replies.
type asker struct {
	*remoting.Client
	id  string
	got chan *remoting.Request
}

func (g *testGroup) asker(id string) *asker {
	a := &asker{id: id, got: make(chan *remoting.Request, 10)}
	a.Client = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host(id).Dial, Language: protocol.Java, Version: 401,
		Handler: remoting.HandlerFunc(func(r *remoting.Request) {
			a.got <- r
			r.Reply(&remoting.Command{Code: protocol.Success})
		})})
	g.t.Cleanup(func() { _ = a.Close() })
	return a
}

func (a *asker) beat(g *testGroup, i int) {
	g.t.Helper()
	data := protocol.HeartbeatData{ClientID: a.id, ProducerDataSet: []protocol.ProducerData{{GroupName: "askers"}, {GroupName: "CLIENT_INNER_PRODUCER"}}}
	resp, err := a.Invoke(context.Background(), g.members[i].addr(), &remoting.Command{Code: 34, Language: protocol.Java, Version: 401, Body: data.Encode()})
	if err != nil || resp.Code != protocol.Success {
		g.t.Fatalf("heartbeat: %v %v", resp, err)
	}
}

func replyTo(client string) string {
	return property("MSG_TYPE", "reply", "CORRELATION_ID", "c-1", "REPLY_TO_CLIENT", client, "TTL", "3000", "UNIQ_KEY", "u1")
}

func TestReplies(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		for at := range 3 {
			a := g.asker("asker" + string(rune('0'+at)))
			a.beat(g, at) // and no other member
			for from := range 3 {
				resp := g.call(from, 325, sendFields(repliesTopic, 0, replyTo(a.id)), []byte("pong"))
				if resp.Code != protocol.Success {
					t.Fatalf("from member %d to member %d: %d %q", from, at, resp.Code, resp.Remark)
				}
				r := <-a.got
				var push protocol.PushReplyHeader
				if err := push.Decode(r.Ext); err != nil || r.Code != protocol.CodePushReplyMessageToClient || string(r.Body) != "pong" || push.Topic != repliesTopic {
					t.Errorf("got %d %+v %q, %v", r.Code, push, r.Body, err)
				}
				if id, _ := message.Property(push.Properties, "CORRELATION_ID"); id != "c-1" || !strings.Contains(push.Properties, "PUSH_REPLY_TIME\x01") {
					t.Errorf("properties %q", push.Properties)
				}
				if n := number(t, resp, "queueOffset"); n != int64(3*at+from) {
					t.Errorf("stored at %d, want %d", n, 3*at+from)
				}
			}
		}
		if all := g.drain(leader, repliesTopic, 0); len(all) != 9 || string(all[0].Body) != "pong" {
			t.Errorf("%d replies are stored", len(all))
		}
	})
}

func TestRepliesThatReachNobody(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		for _, c := range []struct {
			properties, remark string
			code               int32
		}{
			{replyTo("nobody"), "channel of <nobody> not found", protocol.SystemError},
			{property("MSG_TYPE", "reply"), "properties[REPLY_TO_CLIENT] is null", protocol.SystemError},
			{replyTo("nobody") + property("DELAY", "3"), "without a delay", protocol.MessageIllegal},
		} {
			if resp := g.call(0, 325, sendFields(repliesTopic, 0, c.properties), []byte("x")); resp.Code != c.code || !strings.Contains(resp.Remark, c.remark) {
				t.Errorf("%q: %d %q", c.properties, resp.Code, resp.Remark)
			}
		}
		a := g.asker("late")
		go func() {
			g.pass(time.Second)
			a.beat(g, 0)
		}()
		v1 := protocol.SendMessageHeader{ProducerGroup: "pg", Topic: repliesTopic, DefaultTopic: "TBW102", Properties: replyTo("late")}
		if resp := g.call(0, 324, v1.AppendFieldsV1(nil), nil); resp.Code != protocol.Success { // Go's have no body
			t.Errorf("to a client that comes: %d %q", resp.Code, resp.Remark)
		}
		_ = a.Close()
		g.eventually("the client's end", func() bool {
			return g.call(0, 325, sendFields(repliesTopic, 0, replyTo("late")), []byte("x")).Code == protocol.SystemError
		})
		if all := g.drain(0, repliesTopic, 0); len(all) != 1 {
			t.Errorf("%d replies are stored, want the one that was delivered", len(all))
		}
	})
}

// Who replies tries one broker group after the other: a group that has nothing to do with the client says so at once.
func TestAReplyToAClientOfAnotherGroup(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.pass(produce.RequesterGrace)
		began := time.Now()
		if resp := g.call(0, 325, sendFields(repliesTopic, 0, replyTo("asker")), []byte("x")); resp.Code != protocol.SystemError || time.Since(began) > time.Second {
			t.Errorf("%d %q after %s", resp.Code, resp.Remark, time.Since(began))
		}
		g.send(0, "T", 0, property("REPLY_TO_CLIENT", "asker", "CORRELATION_ID", "c-1"), "ping", protocol.Success)
		go func() {
			g.pass(time.Second)
			g.asker("asker").beat(g, 0)
		}()
		if resp := g.call(0, 325, sendFields(repliesTopic, 0, replyTo("asker")), []byte("x")); resp.Code != protocol.Success {
			t.Errorf("to a client that has asked and is yet to come: %d %q", resp.Code, resp.Remark)
		}
	})
}

// A reply that comes while there is no leader waits for the next one, which finds the client at another member.
func TestReplyWhileTheLeaderChanges(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		a := g.asker("asker")
		a.beat(g, (leader+1)%3)
		g.kill(leader)
		if resp := g.call((leader+2)%3, 325, sendFields(repliesTopic, 0, replyTo("asker")), []byte("pong")); resp.Code != protocol.Success {
			t.Errorf("%d %q", resp.Code, resp.Remark)
		}
		if r := <-a.got; string(r.Body) != "pong" {
			t.Errorf("got %q", r.Body)
		}
	})
}
