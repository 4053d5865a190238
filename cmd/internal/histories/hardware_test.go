package histories

import (
	"cmp"
	"context"
	"math/rand/v2"
	"path"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
)

// The faults of a machine that is sick but not dead.
const (
	pauses     = "pauses"
	slowDisk   = "slow-disk"
	wrongClock = "wrong-clock"
)

// hardware is the disk and the clock of a machine.
type hardware struct {
	fsyncTime, clockAhead atomic.Int64 // durations
	freeBytes             atomic.Int64 // if not 0, what the disk reports
}

func (h *hardware) now() time.Time { return time.Now().Add(time.Duration(h.clockAhead.Load())) }

// slowFS delays the fsyncs of the log. Some other files are written under a sync.Mutex, which would stop virtual time.
type slowFS struct {
	vfs.FS
	*hardware
}

type slowFile struct {
	vfs.File
	*hardware
}

func (s slowFS) Create(name string) (vfs.File, error)        { return s.open(name, s.FS.Create) }
func (s slowFS) OpenReadWrite(name string) (vfs.File, error) { return s.open(name, s.FS.OpenReadWrite) }

func (s slowFS) Usage(dir string) (total, free int64, err error) {
	total, free, err = s.FS.Usage(dir)
	return total, cmp.Or(s.freeBytes.Load(), free), err
}

func (s slowFS) open(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := open(name)
	if err != nil || path.Base(path.Dir(name)) != "commitlog" {
		return f, err
	}
	return slowFile{f, s.hardware}, nil
}

func (f slowFile) Sync() error {
	if d := time.Duration(f.fsyncTime.Load()); d > 0 {
		wait.Sleep(context.Background(), d)
	}
	return f.File.Sync()
}

// pause lets one node after another stand still for less than a second, as far as the network can tell.
func (h *history) pause() {
	h.note("the nodes pause")
	ctx, cancel := context.WithCancel(h.Ctx)
	nodes, rng, ended := without(h.nodes), rand.New(rand.NewPCG(h.Rand.Uint64(), 0)), make(chan struct{})
	h.Go(func() {
		defer close(ended)
		for wait.Sleep(ctx, time.Second+time.Duration(rng.Int64N(int64(time.Second)))) {
			h.Net.Isolate(oneOf(rng, nodes).Host)
			wait.Sleep(ctx, time.Duration(400+rng.IntN(600))*time.Millisecond)
			h.Net.HealAll()
		}
	})
	h.endFault(func() {
		cancel()
		<-ended
	})
}

func (h *history) slowDown(n *node) {
	h.note("each fsync of %s takes 400 ms", n.Name)
	n.fsyncTime.Store(int64(400 * time.Millisecond))
	h.endFault(func() { n.fsyncTime.Store(0) })
}

// misdate boots a node with its hardware clock in local time, and again once that is corrected.
func (h *history) misdate(n *node) {
	reboot := func(ahead time.Duration) {
		h.crash(n)
		h.note("%s boots with its clock %v ahead", n.Name, ahead)
		n.clockAhead.Store(int64(ahead))
		n.Boot()
	}
	reboot(oneOf(h.Rand, []time.Duration{8 * time.Hour, -8 * time.Hour}))
	h.endFault(func() { reboot(0) })
}
