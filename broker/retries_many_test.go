package broker

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting"
)

// TestManyMessagesWithOneId: threads of an application send one message object again and again, or give all messages one id. When an answer with that id is lost, each
// is stored all the same, and none waits for the others.
func TestManyMessagesWithOneId(t *testing.T) {
	const threads, each, sync1 = 100, 20, 10 * time.Millisecond
	for name, body := range map[string]func(thread, n int) string{
		"the same content": func(int, int) string { return "x" },
		"other contents":   func(thread, n int) string { return fmt.Sprint(thread, "/", n) },
	} {
		for _, through := range []int{0, 1} {
			t.Run(fmt.Sprint(name, ", through member ", through), func(t *testing.T) {
				threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
					for i := range 3 {
						single(unique("0"), "streams are open").at(g, i)
					}
					for _, m := range g.members {
						defer m.fs.AddHook(func(op *vfs.Op) error {
							if op.Kind == vfs.OpSync {
								g.pass(sync1)
							}
							return nil
						})()
					}
					before := g.stored(leader)
					var all sync.WaitGroup
					for thread := range threads {
						all.Go(func() {
							for n := range each {
								began := time.Now()
								single(unique("A"), body(thread, n)).at(g, (leader+through)%3)
								if took := time.Since(began); took > 20*sync1 {
									t.Errorf("a send took %v", took)
								}
							}
						})
					}
					g.pass(10 * sync1)
					other := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
					defer other.Close()
					if err := single(unique("A"), "x").from(g, other, leader, time.Second); err != nil {
						t.Error(err)
					}
					g.net.Reset("other", g.members[leader].name)
					all.Wait()
					if n := g.stored(leader) - before; n != threads*each+1 {
						t.Errorf("%d messages, %d were sent", n, threads*each+1)
					}
				})
			})
		}
	}
}
