package sim

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

// TestPausesUnderDiskFaults bounds how long producers wait while one member's disk fails, and after it works again. The
// scripted cases of test/cluster make the same faults with real processes, where a busy machine would break any such
// limit.
func TestPausesUnderDiskFaults(t *testing.T) {
	const held = 6 * time.Second
	fill := func(c *Cluster, name string) { c.FillDisk(name, 0) }
	fail := func(kind vfs.OpKind) func(*Cluster, string) {
		return func(c *Cluster, name string) { c.FailDisk(name, kind) }
	}
	for _, tt := range []struct {
		name      string
		ofLeader  bool
		fault     func(c *Cluster, name string)
		pauseMax  time.Duration // without an acknowledgement during the fault; 0: sends may be refused for as long as it lasts
		resumeMax time.Duration // from the end of the fault to the next acknowledgement
	}{
		{"full leader", true, fill, 0, 5 * time.Second},
		{"full follower", false, fill, time.Second, time.Second},
		{"hung leader", true, (*Cluster).HangDisk, 5 * time.Second, time.Second},
		{"hung follower", false, (*Cluster).HangDisk, 2 * time.Second, time.Second},
		{"failed fsync of the leader", true, fail(vfs.OpSync), 5 * time.Second, time.Second},
		{"failed fsync of a follower", false, fail(vfs.OpSync), 2 * time.Second, time.Second},
		{"failed write of the leader", true, fail(vfs.OpWrite), 5 * time.Second, time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *Cluster) {
				c.SendFor(time.Second)
				member := c.Followers()[0]
				if tt.ofLeader {
					member = c.Leader()
				}
				began := c.History.Since()
				tt.fault(c, member)
				c.Run(held)
				ended := c.History.Since()
				c.HealDisk(member)
				c.Run(tt.resumeMax)

				pause := c.History.Gap(began, ended)
				resume, resumed := c.History.NextAck(ended)
				t.Logf("longest pause %v, next acknowledgement %v after the fault", pause, resume)
				if tt.pauseMax > 0 && pause > tt.pauseMax {
					t.Errorf("no send was acknowledged for %v, the limit is %v", pause, tt.pauseMax)
				}
				if !resumed {
					t.Errorf("no send was acknowledged within %v after the fault", tt.resumeMax)
				}
			})
		})
	}
}
