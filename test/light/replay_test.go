package light

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Topics have the same test in package broker.
func TestLivePopDoesNotWaitForReplaysOfLightQueues(t *testing.T) {
	const replays = 8
	configure := func(o *broker.Options) { o.Raft.TailCacheBytes, o.HotBytes = 64<<10, 64<<10 }
	forEachPopKind(t, 1, configure, func(p popper) {
		p.Must(p.at().putTopic("live", 1, ""))
		p.Must(p.at().putGroup("live", func(*protocol.SubscriptionGroupConfig) {}))
		popLive := func() time.Duration {
			p.Must(p.at().send("live", "live"))
			began := time.Now()
			_, err := p.at().invoke(protocol.CodePopMessage, fields{"consumerGroup", "live", "topic", "live", "queueId", 0, "maxMsgNums", 1,
				"invisibleTime", 60_000, "pollTime", 0, "bornTime", 0, "initMode", protocol.InitFromFirst}, nil)
			p.Must(err)
			return time.Since(began)
		}

		p.send("first", "second")
		for range 16 {
			p.send(strings.Repeat("x", 32<<10))
		}
		popLive()
		for n := range replays {
			p.createGroup(fmt.Sprint("late", n))
			p.Must(p.pop(fmt.Sprint("late", n), "first", time.Minute)(false))
		}

		removeHook := p.Leader().Node.Disk.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRead && strings.Contains(op.Path, "/commitlog/") {
				<-time.After(200 * time.Millisecond) // a slow disk
			}
			return nil
		})
		defer removeHook()
		var consumers sync.WaitGroup
		defer consumers.Wait()
		for n := range replays {
			consumers.Go(func() { p.pop(fmt.Sprint("late", n), "second", time.Minute) })
			if p.kind.queue == queueA {
				consumers.Go(func() { _, _ = p.at().pullQueue(queueA, 0, 0, "consumerGroup", liteGroup, "maxMsgNums", 1) })
			}
		}
		p.Pass(20 * time.Millisecond) // until the requests have arrived
		if took := popLive(); took > 50*time.Millisecond {
			p.T.Errorf("the live pop took %v", took)
		}
	})
}
