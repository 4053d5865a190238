//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/console"
)

// A node that leads a broker group loses its disk while stock clients run, and is started again as before. The test
// only watches. Then another node is killed, so that every commit needs the repaired members.
func TestAWipedNodeRepairsItself(t *testing.T) {
	if *java == "" {
		t.Skip("needs -java")
	}
	Require(t, base...)
	t.Parallel()
	c := newInitCluster(t, Options{Members: 3, FS: "ext4", DiskBytes: 512 << 20})
	app := startFillRun(c)
	c.retry("every broker group accepts sends", app.sendToAllGroups) // the consumer does not retry a slow first request
	app.ask("start")
	for app.acknowledged < 8*sendsPerRound {
		c.retry("every broker group accepts sends", app.sendToAllGroups)
	}

	wiped, before := c.awaitLeaders()[0], app.acknowledged
	if err := errors.Join(wiped.Kill(), os.RemoveAll(filepath.Join(wiped.Disk.Path, wiped.Name)), wiped.Start()); err != nil {
		t.Fatal(err)
	}
	started, failed, longest := time.Now(), 0, time.Duration(0)
	c.retry("the cluster is healthy", func() error {
		for range initGroups {
			began := time.Now()
			if _, err := app.send(); err != nil {
				failed++
				t.Log(err)
			}
			longest = max(longest, time.Since(began))
		}
		if _, err := c.raftmq("cluster", "status", "-c", c.file); err != nil {
			return err
		}
		return c.allVote()
	})
	t.Logf("%s lost %d messages of 128 KiB, and was repaired after %v; meanwhile %d sends succeeded, %d failed, and the longest took %v",
		wiped.Name, before, time.Since(started), app.acknowledged-before, failed, longest)

	other := c.Nodes[2]
	if other == wiped {
		other = c.Nodes[1]
	}
	if err := other.Kill(); err != nil {
		t.Fatal(err)
	}
	c.await("every broker group accepts sends without "+other.Name, app.sendToAllGroups)
	c.await(fmt.Sprintf("the consumer has read all %d acknowledged messages", app.acknowledged), app.allRead)
}

// allVote returns an error unless each broker group has exactly one member on each node, which votes.
func (c initCluster) allVote() error {
	token, err := os.ReadFile(filepath.Join(c.dir, "admin.token"))
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		for i := range initGroups {
			r, err := console.Client{Address: n.AdminAddr(), Token: strings.TrimSpace(string(token))}.Raft(c.t.Context(), fmt.Sprintf("RaftNode%02d", i))
			voters := 0
			for _, m := range r.Members {
				if m.Voter {
					voters++
				}
			}
			if err != nil || len(r.Members) != len(c.Nodes) || voters != len(c.Nodes) {
				return fmt.Errorf("%s knows the members %+v: %v", n.Name, r.Members, err)
			}
		}
	}
	return nil
}
