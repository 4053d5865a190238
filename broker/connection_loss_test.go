package broker

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Of what a client had written before its connection broke, the broker does what nobody sends again.
func TestRequestsThatOutliveTheirConnection(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "before", 0)
		g.call(0, 34, nil, consumerHeartbeat("consumer", "G", "T"))
		b := g.members[0].broker
		held := remoting.HandlerFunc(func(r *remoting.Request) {
			if r.Code != 0 {
				b.dispatcher.Serve(r)
				return
			}
			for !r.Conn.Closed() {
				r.Conn.Oneway(&remoting.Command{})
				g.pass(time.Millisecond)
			}
			r.Discard()
		})
		ln, err := g.members[0].host.Listen(":10999")
		if err != nil {
			t.Fatal(err)
		}
		go remoting.NewServer(remoting.ServerOptions{Handler: held, OnOpen: rpc.InitConn}).Serve(t.Context(), ln)
		nc, err := g.net.Host("leaving").Dial(t.Context(), "n0:10999")
		if err != nil {
			t.Fatal(err)
		}
		var frames []byte
		for _, cmd := range []remoting.Command{
			{},
			{Code: 310, Version: 401, Ext: sendFields("T", 0, ""), Body: []byte("sent again elsewhere")},
			{Code: 310, Version: 401, Ext: sendFields("T", 0, ""), Body: []byte("one way"), Flag: remoting.FlagOneway},
			{Code: 15, Version: 401, Ext: fields("consumerGroup", "G", "topic", "T", "queueId", 0, "commitOffset", 1), Flag: remoting.FlagOneway},
		} {
			frames, _ = remoting.AppendFrame(frames, &cmd)
		}
		nc.Write(frames)
		nc.Close()
		g.eventually("the offset", func() bool {
			resp := g.call(0, 14, fields("consumerGroup", "G", "topic", "T", "queueId", 0), nil)
			return resp.Code == 0 && number(t, resp, "offset") == 1
		})
		if all := g.drain(0, "T", 0); len(all) != 2 || string(all[1].Body) != "one way" {
			t.Errorf("%d messages are stored: %v", len(all), all)
		}
	})
}

// A member that is being stopped tells clients to go, unless they would not hear it.
func TestAStoppingMemberDoesWhatNobodyAsksAgain(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "before", 0)
		g.call(0, 34, nil, consumerHeartbeat("consumer", "G", "T"))
		b := g.members[0].broker
		b.dispatcher.Draining.Store(true)
		commit := remoting.Command{Code: 15, Version: protocol.VersionGoAway + 1, Ext: fields("consumerGroup", "G", "topic", "T", "queueId", 0, "commitOffset", 1)}
		if resp, err := g.client.Invoke(t.Context(), "n0:10911", &commit); err != nil || resp.Code != protocol.GoAway {
			t.Errorf("%v, %v", resp, err)
		}
		if err := g.client.Oneway(t.Context(), "n0:10911", &commit); err != nil {
			t.Fatal(err)
		}
		g.eventually("the offset", func() bool {
			at, _, _ := b.State().ConsumerOffset("G", "T", 0)
			return at == 1
		})
	})
}

func TestAStoppingMemberSendsNoAsynchronousRequestAway(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "before", 0)
		g.members[0].broker.dispatcher.Draining.Store(true)
		for code, ext := range map[int32]protocol.Fields{11: pullFields("G", "T", 0, 0), 361: pullFields("G", "T", 0, 0), 200050: nil, 310: sendFields("T", 0, "")} {
			resp, err := g.client.Invoke(t.Context(), "n0:10911", &remoting.Command{Code: code, Version: protocol.VersionGoAway + 1, Ext: ext, Body: []byte("x")})
			if err != nil || resp.Code == protocol.GoAway || (code == 310 && resp.Code != protocol.Success) {
				t.Errorf("code %d: %v, %v", code, resp, err)
			}
		}
	})
}
