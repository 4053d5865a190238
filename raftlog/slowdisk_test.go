package raftlog

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// TestAMemberWithASlowerDiskIsPromotedUnderLoad: it keeps pace, and is always behind by what is committed during one of
// its fsyncs. The slowest keeps pace only because one fsync covers what several requests bring.
func TestAMemberWithASlowerDiskIsPromotedUnderLoad(t *testing.T) {
	for _, slower := range []time.Duration{1, 6, 16} {
		bubble(t, func(t *testing.T, c *testCluster) {
			lost := c.followers()[0].name
			c.kill(lost)
			c.wipe(lost)
			fresh, leader := c.start(lost), c.leader()
			for _, tn := range c.nodes {
				fsync := time.Millisecond
				if tn == fresh {
					fsync *= slower
				}
				tn.fs.AddHook(func(op *vfs.Op) error {
					if entrySync(*op) {
						c.pass(fsync)
					}
					return nil
				})
			}
			ctx, cancel := context.WithCancel(t.Context())
			var senders sync.WaitGroup
			for range 4 {
				senders.Go(func() {
					done := make(outcomes, 1)
					for i := 0; ctx.Err() == nil; i++ {
						if leader.node.Propose(textRecord(fmt.Sprint(i)), 1, done) == nil {
							<-done
						}
					}
				})
			}
			c.pass(time.Second) // so much it has to make up for
			limited, stop := context.WithTimeout(t.Context(), 10*time.Second)
			defer stop()
			if err := leader.node.AddMember(limited, lost, lost+":"+testPort, true); err != nil {
				t.Errorf("its fsync takes %d ms, that of the others 1 ms: %v", slower, err)
			}
			cancel()
			senders.Wait()
		})
	}
}
