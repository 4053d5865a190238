package ingest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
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

func TestOnlyARefusalThatTheNextCheckMayLiftIsProvisional(t *testing.T) {
	const room = 10 << 20
	record := NewRecord(&state.Topic{ID: 1}, message.Message{Topic: "T", Body: make([]byte, 1<<20), PhysicalOffset: 500})
	commit := func(w *Writer) error { return w.PutCopies([]Record{record}, nil) }
	sendBack := func(w *Writer) error { return w.PutReturned(record, nil) }
	send := func(w *Writer) error { return w.Put([]Record{record}, nil) }
	sendTwice := func(w *Writer) error { return errors.Join(send(w), send(w)) }
	moved := DiskCheck{Front: LogFront{End: 200, PendingBytes: 1}, Low: true}
	full := DiskCheck{Front: LogFront{Begin: 100, End: 200, PendingBytes: room}, Low: true}
	spare := DiskCheck{FreeKnown: true, HasPending: true, SpareBytes: 3 << 19}

	for name, tt := range map[string]struct {
		check DiskCheck
		put   func(*Writer) error
		waits bool
	}{
		"a commit after old log was removed":       {moved, commit, true},
		"a send-back after old log was removed":    {moved, sendBack, true},
		"a send after others have taken the spare": {spare, sendTwice, true},
		"a commit on a full disk":                  {full, commit, false},
		"a send-back on a full disk":               {full, sendBack, false},
		"a send on a full disk":                    {full, send, false},
		"a send for which the check found no room": {DiskCheck{FreeKnown: true, HasPending: true}, send, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			space := func() commitlog.Space { return commitlog.Space{Oldest: 100, Preallocated: room} }
			w := NewWriter(&uncheckedDisk{}, clock.NewStore(time.Now), space, nil)
			w.Headroom.Update(tt.check)
			err := tt.put(w)
			if !errors.Is(err, raftlog.ErrDiskFull) || rpc.IsProvisional(err) != tt.waits || (len(w.Headroom.Outdated) > 0) != tt.waits {
				t.Errorf("%s: %v, provisional: %v", name, err, rpc.IsProvisional(err))
			}

			time.Sleep(sendWaitMax)
			if err := send(w); !errors.Is(err, raftlog.ErrDiskFull) || rpc.IsProvisional(err) {
				t.Errorf("%s: a send still waits for a check that does not come: %v", name, err)
			}
			w.Headroom.Update(DiskCheck{Front: LogFront{Begin: 100, End: 300, PendingBytes: 1}, FreeKnown: true, SpareBytes: room})
			if err := tt.put(w); err != nil {
				t.Errorf("%s: after the check: %v", name, err)
			}
		})
	}
}
