//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/raftmq/raftmq/config"
)

// Under load, each member gets a flipped bit and a zeroed page, at other places than its peers. Each must serve all
// messages without ending, and Finish compares their files.
func TestDamageOnAllMembersNeedsNoOperator(t *testing.T) {
	if !*runScripted {
		t.Skip("needs -scripted")
	}
	Require(t, base...)
	t.Parallel()
	c := New(t, Options{Queues: 1, Configure: func(b *config.Broker) { b.Store.TailCache = config.MiB }})
	o := paced(LoadOptions{Producers: 16})
	o.Size = 4 << 10
	l := c.StartLoad(o)
	if err := l.AwaitAcks(1500); err != nil { // the first three segments have left the caches
		t.Fatal(err)
	}

	// A repair replaces a whole record, so a member's two places lie in different segments. Each segment has at least
	// 1 MiB, and stays whole on one member.
	for i, n := range c.Nodes {
		segments, _ := filepath.Glob(filepath.Join(n.Dir(), "commitlog", "*[0-9]")) // the pattern is valid
		if len(segments) <= len(c.Nodes) {
			t.Fatalf("%s has only the segments %q", n.Name, segments)
		}
		flipped, zeroed := segments[i], segments[(i+1)%len(c.Nodes)]
		if err := errors.Join(FlipBit(flipped, 200<<10), zeroPage(zeroed, 800<<10)); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, n := range c.Nodes {
		err := poll(ctx, func() error {
			held, err := l.bounds(ctx)
			if err == nil {
				_, err = l.drain(ctx, n.Name, held)
			}
			if kept, _ := os.ReadDir(filepath.Join(n.Dir(), "damaged")); err == nil && len(kept) != 2 {
				err = fmt.Errorf("it has kept the bytes of %d repairs", len(kept))
			}
			return err
		})
		if err != nil || !n.Running() {
			t.Fatalf("%s: %v; running: %v", n.Name, err, n.Running())
		}
	}
	h := c.Finish(l).History
	t.Logf("acked %d of %d", h.Acked(), len(h.Sends))
}

func zeroPage(name string, at int64) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, 4096), at/4096*4096)
	return errors.Join(err, f.Close())
}
