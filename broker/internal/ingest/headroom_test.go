package ingest

import (
	"errors"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// fullDisk takes only what is reserved.
type fullDisk struct {
	rpc.Proposer
	bytes int
}

func (p *fullDisk) ProposeFunc(int, int, func([]byte) []byte, raftlog.Completion) error {
	return raftlog.ErrDiskFull
}

func (p *fullDisk) ProposeReserved(subs []byte, _ int, _ raftlog.Completion) error {
	p.bytes += len(subs)
	return nil
}

// What waits leaves a full disk, but not to the last byte, and messages behind the front of the log leave room for
// those in it.
func TestWhatWaitsLeavesTheReserveOfAFullDisk(t *testing.T) {
	const room, front = 10 << 20, 4 << 20
	disk := &fullDisk{}
	space := func() commitlog.Space { return commitlog.Space{Preallocated: int64(room - disk.bytes)} }
	w := Pending{Writer: NewWriter(disk, clock.NewStore(time.Now), space, nil), Kind: state.TimedMessages}
	w.State = state.New(state.Options{})
	w.Writer.Headroom.Update(DiskCheck{Front: LogFront{End: 100, PendingBytes: front}, Low: true})
	for _, c := range []struct {
		original offset.Physical
		most     int
	}{{100, room - front}, {99, room}} {
		m := message.Message{Topic: "T", Body: make([]byte, 1<<20), PhysicalOffset: c.original}
		var err error
		for range 12 {
			err = w.End([]Replacement{{Record: NewRecord(&state.Topic{ID: 1}, m)}}, nil)
		}
		if disk.bytes < c.most-2<<20 || disk.bytes > c.most || !errors.Is(err, raftlog.ErrDiskFull) {
			t.Errorf("original at %d: %d bytes were stored, then %v; want almost %d", c.original, disk.bytes, err, c.most)
		}
	}
}

// uncheckedDisk is a proposer that has not noticed yet that its disk is filling up.
type uncheckedDisk struct{ fullDisk }

func (p *uncheckedDisk) ProposeFunc(size, _ int, _ func([]byte) []byte, _ raftlog.Completion) error {
	p.bytes += size
	return nil
}

func TestBurstOfCopiesBetweenTwoChecksDoesNotFillTheDisk(t *testing.T) {
	const room = 10 << 20
	disk := &uncheckedDisk{}
	space := func() commitlog.Space { return commitlog.Space{Preallocated: int64(room - disk.bytes)} }
	w := NewWriter(disk, clock.NewStore(time.Now), space, nil)
	w.Headroom.Update(DiskCheck{FreeKnown: true, SpareBytes: room / 2})
	m := message.Message{Topic: "T", Body: make([]byte, 1<<20), PhysicalOffset: 100}
	var err error
	for range 12 {
		err = w.PutCopies([]Record{NewRecord(&state.Topic{ID: 1}, m)}, nil)
	}
	if disk.bytes < room-2<<20 || disk.bytes > room || !errors.Is(err, raftlog.ErrDiskFull) {
		t.Errorf("%d bytes were stored, then %v; want almost %d", disk.bytes, err, room)
	}
}
