package sim

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/grpcapp"
)

// A member knows no leader while it installs a snapshot, so its gRPC port must not wait for it.
func TestGRPCSendsPassAMemberThatInstallsASnapshot(t *testing.T) {
	skipIfShort(t)
	bubble(t, func(t *testing.T, c *Cluster) {
		a := &apps{c: c}
		a.create()
		behind := c.member(c.Followers()[0])
		release := holdInstall(c, behind)
		defer release()

		o := a.options()
		o.Endpoints = []string{behind.host + ":" + grpcPort}
		producer, err := grpcapp.NewProducer(o, laterTopic)
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()

		once, cancel := context.WithCancel(t.Context())
		cancel()
		for n := range 16 { // their ids spread them over both broker groups
			if err := producer.Send(once, grpcapp.Message{ID: fmt.Sprint("m-", n), Topic: laterTopic}); err != nil {
				t.Errorf("send %d: %v", n, err)
			}
		}
		if state := c.status(behind.name).State; state != "installing" {
			t.Errorf("after the sends, the member's state is %q", state)
		}
	}, GRPC(true), Boundary(128<<10), Retention(512<<10))
}

// holdInstall leaves a follower behind retention while it runs, and stops its install where it replaces the log.
func holdInstall(c *Cluster, m *Member) (release func()) {
	c.cutFromMembers(m.name)
	s := c.sender()
	for range 40 {
		c.call(func(context.Context) { s.send(1, 64<<10) })
		c.Run(away / 40)
	}

	held, release := m.files.mem.Hang(func(op vfs.Op) bool { return strings.Contains(op.Path, "/reset-") })
	c.Heal()
	c.until("the install", time.Minute, func() bool {
		select {
		case <-held:
			return true
		default:
			return false
		}
	})
	return release
}
