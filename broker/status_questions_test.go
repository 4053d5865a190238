package broker

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Two questions at once can block all the threads with which a Java client completes its own calls.
func TestAConsumerIsAskedForItsStatusOnceAtATime(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		var asked, open atomic.Int32
		slow := &attached{g: g, id: "slow"}
		slow.conn = remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("slow").Dial, Handler: remoting.HandlerFunc(func(r *remoting.Request) {
			if r.Code != protocol.CodeGetConsumerRunningInfo {
				return
			}
			asked.Add(1)
			if open.Add(1) > 1 {
				t.Error("the client has two questions at once")
			}
			withStack, _ := r.Ext.Get("jstackEnable")
			time.AfterFunc(time.Second, func() {
				open.Add(-1)
				r.Reply(&remoting.Command{Remark: fmt.Sprint(withStack == "true")})
			})
		})})
		defer slow.conn.Close()
		g.send(leader, "T", 0, "", "x", protocol.Success)
		slow.beat(leader)
		g.pass(5 * time.Second)
		for member := range 3 {
			asked.Store(0)
			var all sync.WaitGroup
			for n := range 6 {
				withStack := fmt.Sprint(n%2 == 0)
				all.Go(func() {
					resp := g.administer(member, protocol.CodeGetConsumerRunningInfo, fields("consumerGroup", "g", "clientId", "slow", "jstackEnable", withStack))
					if resp.Code != protocol.Success || resp.Remark != withStack {
						t.Errorf("member %d, jstackEnable=%s: code %d, %q", member, withStack, resp.Code, resp.Remark)
					}
				})
			}
			all.Wait()
			if asked.Load() != 2 {
				t.Errorf("member %d asked the client %d times", member, asked.Load())
			}
		}
	})
}
