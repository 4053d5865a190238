// Clouddisk mounts one file that behaves like a cloud's network disk, for use as a loop device. See trials.py.
//
//	clouddisk [flags] IMAGE DIRECTORY
//
// DIRECTORY/disk has the content of IMAGE. Reads and writes draw on one allowance of operations and one of bytes, in
// the order of their arrival, and then take a fixed latency. An fsync is free, since such disks have no volatile cache.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// requestBytesMax is the largest request, which counts as one operation.
	requestBytesMax = 256 << 10
	// savedMax is how much unused time the disk can save for a burst.
	savedMax = 100 * time.Millisecond
)

// allowance is a token bucket whose tokens are disk time. A request costs the longer of its operation and its transfer.
type allowance struct {
	perOperation time.Duration
	perMiB       time.Duration

	mu      sync.Mutex
	balance time.Duration // negative while requests are queued
	updated time.Time
}

// draw pays for a request, and returns how long it has to queue.
func (a *allowance) draw(bytes int) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.balance = min(a.balance+now.Sub(a.updated), savedMax)
	a.balance -= max(a.perOperation, a.perMiB*time.Duration(bytes)>>20)
	a.updated = now
	return max(-a.balance, 0)
}

// volume is the mounted file.
type volume struct {
	fs.Inode
	image     *os.File
	allowance *allowance
	latency   time.Duration
}

// transfer delays a request, and then calls do. It sleeps in the kernel, because Go's timers are too coarse.
func (v *volume) transfer(do func([]byte, int64) (int, error), b []byte, off int64) (int, syscall.Errno) {
	due := time.Now().Add(v.allowance.draw(len(b)) + v.latency)
	for left := time.Until(due); left > 0; left = time.Until(due) {
		pause := syscall.NsecToTimespec(left.Nanoseconds())
		_ = syscall.Nanosleep(&pause, nil) // the loop makes up for an interruption
	}
	n, err := do(b, off)
	return n, fs.ToErrno(err)
}

func (v *volume) Read(_ context.Context, _ fs.FileHandle, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	n, errno := v.transfer(v.image.ReadAt, b, off)
	return fuse.ReadResultData(b[:n]), errno
}

func (v *volume) Write(_ context.Context, _ fs.FileHandle, b []byte, off int64) (uint32, syscall.Errno) {
	n, errno := v.transfer(v.image.WriteAt, b, off)
	return uint32(n), errno
}

func (v *volume) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	var stat syscall.Stat_t
	err := syscall.Fstat(int(v.image.Fd()), &stat)
	out.FromStat(&stat)
	return fs.ToErrno(err)
}

func (v *volume) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, 0, fs.OK
}

func (v *volume) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return fs.OK }

func main() {
	iops := flag.Int("iops", 3000, "operations a second")
	bandwidth := flag.Int("bandwidth", 125, "MiB a second")
	latency := flag.Duration("latency", 500*time.Microsecond, "time that every request takes after it has queued")
	flag.Parse()
	if flag.NArg() != 2 || *iops < 1 || *bandwidth < 1 {
		log.Fatal("usage: clouddisk [-iops N] [-bandwidth N] [-latency DURATION] IMAGE DIRECTORY")
	}
	image, err := os.OpenFile(flag.Arg(0), os.O_RDWR, 0)
	if err != nil {
		log.Fatal(err)
	}

	disk := &volume{
		image:   image,
		latency: *latency,
		allowance: &allowance{
			perOperation: time.Second / time.Duration(*iops),
			perMiB:       time.Second / time.Duration(*bandwidth),
			updated:      time.Now(),
		},
	}
	root := new(fs.Inode)
	options := &fs.Options{AttrTimeout: new(24 * time.Hour)}
	options.DirectMount = true
	options.DisableXAttrs = true
	options.MaxWrite = requestBytesMax
	options.MaxBackground = 1024
	options.ExtraCapabilities = fuse.CAP_ASYNC_DIO // otherwise the loop device has one request under way at a time
	options.OnAdd = func(ctx context.Context) {
		root.AddChild("disk", root.NewPersistentInode(ctx, disk, fs.StableAttr{}), false)
	}
	server, err := fs.Mount(flag.Arg(1), root, options)
	if err != nil {
		log.Fatal(err)
	}
	server.Wait()
}
