package raftlog

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// The stop has to wait for the disk. If it waits on a sync.Mutex, virtual time stands still and the test hangs.
func TestAMemberStopsAtEveryStepOfAnInstall(t *testing.T) {
	const stepsMin = 20
	step := int64(1)
	for isReached := true; isReached; step++ {
		bubble(t, func(t *testing.T, c *testCluster) {
			f, want := c.leaveBehind(8)
			reached, remove := slowInstall(c.nodes[f.name].fs, step)
			defer remove()
			c.start(f.name)
			select {
			case <-reached:
			case <-time.After(5 * time.Second):
				isReached = false
			}

			c.stop(f.name)
			c.start(f.name)
			contains(t, c.converged(10*time.Second), want)
		})
	}
	if step < stepsMin {
		t.Errorf("the install had only %d steps", step)
	}
}

// slowInstall counts the changes of files from the beginning of an install. At the given one it closes reached, and
// delays that change.
func slowInstall(fs *vfs.Mem, step int64) (reached chan struct{}, remove func()) {
	reached = make(chan struct{})
	var steps atomic.Int64
	return reached, fs.AddHook(func(op *vfs.Op) error {
		isBegun := steps.Load() > 0 || strings.Contains(op.Path, imageTmp)
		if isBegun && op.Changes() && steps.Add(1) == step {
			close(reached)
			<-time.After(100 * time.Millisecond)
		}
		return nil
	})
}
