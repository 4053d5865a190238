//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/config"
)

// rotsPerCluster is how many cases share a cluster, one after the other.
const rotsPerCluster = 6

// TestRot damages files of one member after the other under load, with kills of the others:
// go test ./test/cluster -run TestRot -rot N -seed S [-only REGEXP]. N cases are drawn, of all or of those that fit, each of them before any comes again.
func TestRot(t *testing.T) {
	if *rots == 0 {
		t.Skip("no -rot")
	}
	Require(t, base...)
	t.Parallel()
	rnd := rand.New(rand.NewPCG(*seed, 2))
	only, err := regexp.Compile(*onlyRots)
	if err != nil {
		t.Fatal(err)
	}
	var cases []Rot
	for len(cases) < *rots {
		all := slices.DeleteFunc(Rots(), func(r Rot) bool { return !only.MatchString(r.String()) })
		if len(all) == 0 {
			t.Fatalf("no case fits %q", only)
		}
		rnd.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		cases = append(cases, all...)
	}
	cases = cases[:*rots]
	for first := 0; first < len(cases); first += rotsPerCluster {
		batch := cases[first:min(first+rotsPerCluster, len(cases))]
		own := rand.New(rand.NewPCG(*seed, 3+uint64(first)))
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			t.Parallel()
			rotBatch(t, batch, own)
		})
	}
}

func rotBatch(t *testing.T, batch []Rot, rnd *rand.Rand) {
	// One queue has a file of its own after 3,300 messages; a segment and an image come every 1,000. The disks have room for
	// the minutes that a batch may take on a busy machine.
	c := New(t, Options{Seed: rnd.Uint64(), Queues: 1, DiskBytes: 2 << 30, Configure: func(b *config.Broker) { b.Store.BoundarySize = 4 * config.MiB }})
	o := paced(LoadOptions{Producers: 16})
	o.Size = 4 << 10
	l := c.StartLoad(o)
	var record []string
	for _, r := range batch {
		said, err := c.rot(l, r, rnd)
		record = append(record, fmt.Sprintf("%5.1fs %-24v %s", l.Since().Seconds(), r, said))
		if err != nil {
			t.Fatalf("%v: %v\n%s", r, err, strings.Join(record, "\n"))
		}
		c.AwaitHealthy(healthyWithin)
	}
	t.Logf("cases:\n%s", strings.Join(record, "\n"))
	h := c.Finish(l).History
	t.Logf("acked %d of %d", h.Acked(), len(h.Sends))
}

// rot damages one member, kills another one, and has the damaged one come back; it says how that went.
func (c *Cluster) rot(l *Load, r Rot, rnd *rand.Rand) (said string, err error) {
	n := c.Nodes[rnd.IntN(len(c.Nodes))]
	if leader := c.Leader(); rnd.IntN(2) == 0 && leader != nil {
		n = leader
	}
	path, err := c.killWithFile(n, r, rnd)
	if err != nil {
		return "", err
	}
	old := filepath.Join(c.dir, "old")
	if r.Kind == "stale" {
		if err := c.ageCopy(l, n, path, old); err != nil {
			return "", err
		}
	}
	if r.Place == "directory" {
		said = r.Kind
		if err = os.RemoveAll(path); err == nil && r.Kind == "stale" {
			err = copyOver(old, path)
		}
	} else if _, missing := os.Stat(path); missing != nil {
		return "the file is gone meanwhile", n.Start()
	} else {
		said, err = r.damage(path, old, rnd)
	}
	if err != nil {
		return said, err
	}
	if err := n.Start(); err != nil {
		return said, err
	}
	back, err := c.comeBack(l, n, r, rnd)
	return fmt.Sprintf("%s: %s: %s", n.Name, said, back), err
}

// killWithFile kills a member at a moment when it has a file of the kind to be damaged, and returns that file. A member that is back by
// rejoin has few files at first.
func (c *Cluster) killWithFile(n *Node, r Rot, rnd *rand.Rand) (path string, err error) {
	pick := rnd.Uint64() // the number of attempts does not change what is drawn later
	find := func() (err error) {
		if path, err = r.find(n.Dir(), rand.New(rand.NewPCG(pick, 0))); err == nil && path == "" {
			err = fmt.Errorf("%s has no %s", n.Name, r.Place)
		}
		return err
	}
	for range 3 {
		if err := c.eventually(3*progressWithin, find); err != nil {
			return "", err
		}
		if err := n.Kill(); err != nil {
			return "", err
		}
		if err = find(); err == nil {
			break
		}
		if err := n.Start(); err != nil { // the file was removed just before the kill
			return "", err
		}
		c.AwaitHealthy(healthyWithin)
	}
	return path, err
}

// ageCopy copies what is to be restored, and lets the member run on for more than a segment and a snapshot.
func (c *Cluster) ageCopy(l *Load, n *Node, path, old string) error {
	if err := copyOver(path, old); err != nil {
		return err
	}
	if err := n.Start(); err != nil {
		return err
	}
	c.AwaitHealthy(healthyWithin)
	if err := l.AwaitAcks(1200); err != nil {
		return err
	}
	c.AwaitHealthy(healthyWithin)
	return n.Kill()
}

// comeBack kills another member, and waits until the damaged one takes part again: by itself, or by rejoin when it has been quarantined, at its start
// or when a reader meets the damage. What is derived must not need that; then the process may end once, to make it again at its next start.
func (c *Cluster) comeBack(l *Load, n *Node, r Rot, rnd *rand.Rand) (how string, err error) {
	other := c.Followers(n)[rnd.IntN(2)]
	if err := errors.Join(other.Kill(), other.Start()); err != nil {
		return "", err
	}
	how = "came back by itself"
	for again := derived[r.Place]; ; again = false {
		if well, err := c.servesAll(l, n); well || err != nil {
			return how + ", all is read from it", err
		}
		if !again || n.Running() || n.process.cmd.ProcessState.ExitCode() == exitQuarantined {
			break
		}
		how = "came back by itself at the second start"
		if err := n.Start(); err != nil {
			return "", err
		}
	}
	how = "does not take part"
	if derived[r.Place] {
		return how, errors.New("what is derived is made again without rejoin")
	}
	if !n.Running() {
		how = fmt.Sprintf("ends with exit code %d", n.process.cmd.ProcessState.ExitCode())
		if code := n.process.cmd.ProcessState.ExitCode(); code != exitQuarantined {
			return how, errors.New("quarantine is exit code 4")
		}
	}
	began := time.Now()
	if err := n.Rejoin(2 * progressWithin); err != nil {
		return how, err
	}
	return fmt.Sprintf("%s, back by rejoin after %.1fs", how, time.Since(began).Seconds()), nil
}

// servesAll reports whether a member takes part and serves every message. It is asked again while it runs: a leader that changes answers nobody for a moment.
// If it has found damage on the way, it has time to end.
func (c *Cluster) servesAll(l *Load, n *Node) (bool, error) {
	settled, err := c.settles(n)
	if err != nil || !settled {
		return false, err
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	err = poll(ctx, func() error {
		if !n.Running() {
			return nil
		}
		held, err := l.bounds(ctx)
		if err == nil {
			_, err = l.drain(ctx, n.Name, held)
		}
		return err
	})
	if err == nil && n.Running() {
		return true, nil
	}
	n.process.wait(10 * time.Second)
	return false, nil
}

// settles waits until the cluster is healthy, or node n is quarantined, or it is clear that it will not take part. Nobody else may end.
func (c *Cluster) settles(n *Node) (healthy bool, err error) {
	for end := time.Now().Add(healthyWithin); time.Now().Before(end); wait(50 * time.Millisecond) {
		for _, other := range c.Followers(n) {
			if !other.Running() {
				return false, fmt.Errorf("%s has ended: exit code %d", other.Name, other.process.cmd.ProcessState.ExitCode())
			}
		}
		if v, err := n.View(c.t.Context()); !n.Running() || err == nil && v.Role == "waiting" {
			return false, nil
		}
		if c.unhealthy(c.t.Context()) == nil {
			return true, nil
		}
	}
	return false, nil
}
