package fulldisk

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
)

// The first copies of small messages take more room than they free, so a long run needs room for the whole pass.
func TestSendsPassALongRunOfSmallUnreadMessages(t *testing.T) {
	const diskBytes = 40 * mib
	for _, size := range []int{16, 1000} {
		for _, fillsUp := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d bytes, a backlog fills the disk first: %t", size, fillsUp), func(t *testing.T) {
				simulate(t, oneMember, func(c *cluster) {
					c.setInterval(longInterval)
					u := c.startWithQuietTopic()
					c.Nodes[0].SetDiskBytes(diskBytes)
					u.sendRun(size, diskBytes*3/10)
					p := &promise{cluster: c, rng: rand.New(rand.NewPCG(1, 3))}
					if fillsUp {
						c.sendPause = 50 * time.Millisecond
						c.fill(0)
						p.commit(u.g)
					}
					p.traffic(diskBytes * 3 / 2)
					if !fillsUp && p.longestPause > 0 {
						c.T.Errorf("sends were refused for %v", p.longestPause)
					}
					u.check(quiet, 0)
				})
			})
		}
	}
}

// sendRun sends messages with bodies of the given size to the quiet topic, until the log has grown by logBytes.
func (u *unread) sendRun(size int, logBytes int64) {
	for begin := u.g.State().LogEnd(); int64(u.g.State().LogEnd()-begin) < logBytes; u.Pass(100 * time.Millisecond) {
		batch := make([]*client.Message, 100)
		for i := range batch {
			body := fmt.Sprintf("%0*d", size, len(u.bodies[quiet]))
			batch[i], u.bodies[quiet] = &client.Message{Topic: quiet, Body: []byte(body)}, append(u.bodies[quiet], body)
		}
		_, err := u.producer.SendBatch(u.Ctx, batch)
		u.Must(err)
	}
}
