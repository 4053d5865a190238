//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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
	if err := l.AwaitAcks(1500); err != nil { // the first segment has left the caches
		t.Fatal(err)
	}

	// A repair replaces a whole record, so each of the six places needs its own. A record has one message of each
	// producer, and one more for each timeout of a stalled leader. This distance allows for a stall of four seconds.
	const distance = 600 << 10
	for i, n := range c.Nodes {
		segment := filepath.Join(n.Dir(), "commitlog", strings.Repeat("0", 20))
		at := int64(2*i+1) * distance
		if err := errors.Join(FlipBit(segment, at), zeroPage(segment, at+distance)); err != nil {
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
