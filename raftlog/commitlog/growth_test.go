package commitlog

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
)

// The sizes of a growingLog. Its disk has pages of 4 KiB, so they cannot be as small as in other tests.
const (
	smallestBytes = 32 << 10
	fullBytes     = 4 * smallestBytes
	payloadBytes  = 7000 // a record that ends a segment needs more than the rest of its last page
	recordBytes   = payloadBytes + 200
)

// growingLog is a log with its model, for use in a synctest bubble.
type growingLog struct {
	*Log
	t    *testing.T
	want model
}

func growing(m *vfs.Mem, dir string) Options {
	o := small(m)
	o.Dir, o.segmentBytesMin, o.SegmentBytes, o.ReserveBytes = dir, smallestBytes, fullBytes, 1
	return o
}

func openGrowing(t *testing.T, o Options, want model) *growingLog {
	l := &growingLog{mustOpen(t, o), t, want}
	synctest.Wait()
	return l
}

// add appends one record and lets the keeper do its work.
func (l *growingLog) add() error {
	entries := entriesFrom(l.want.next(), 1, payloadBytes)
	err := l.Append(entries)
	if err == nil {
		l.want = l.want.append(entries)
	}
	synctest.Wait()
	return err
}

func (l *growingLog) growTo(bytes int64) {
	for l.retainedBytes() < bytes {
		must(l.t, l.add())
	}
}

// fillUp appends until the disk is full, and returns how many bytes that were.
func (l *growingLog) fillUp() int64 {
	l.t.Helper()
	before, err := l.NextPosition(), l.add()
	for err == nil {
		err = l.add()
	}
	if !errors.Is(err, ErrFull) || l.Err() != nil {
		l.t.Fatalf("the full disk is reported as %v, and then as %v", err, l.Err())
	}
	must(l.t, l.want.differs(l.Log))
	return int64(l.NextPosition() - before)
}

// keep removes all but the newest records.
func (l *growingLog) keep(bytes int64) {
	first := l.want.next() - 1
	for first > l.want.first && int64(l.NextPosition()-l.want.position(first)) < bytes {
		first--
	}
	must(l.t, l.Retain(first))
	l.want = l.want.retain(first)
	synctest.Wait()
}

func usedBytes(m *vfs.Mem) int64 {
	total, free, _ := m.Usage("/") // no hook fails it
	return total - free
}

// leaveFree sets the capacity of a disk, as if another process had filled or freed it.
func leaveFree(m *vfs.Mem, bytes int64) {
	m.SetCapacity(1 << 50)
	m.SetCapacity(usedBytes(m) + bytes)
}

func TestSegmentSize(t *testing.T) {
	const mib, plenty = 1 << 20, 1 << 40
	for _, tt := range []struct {
		name                  string
		full, log, free, want int64
	}{
		{"an empty log has the smallest size", 1024 * mib, 0, plenty, 16 * mib},
		{"the size does not exceed the log", 1024 * mib, 32*mib - 1, plenty, 16 * mib},
		{"it doubles", 1024 * mib, 32 * mib, plenty, 32 * mib},
		{"up to the full size", 1024 * mib, 1024 * mib, plenty, 1024 * mib},
		{"which need not be a power of two", 100 * mib, 100 * mib, plenty, 100 * mib},
		{"a small full size applies from the start", mib, 0, plenty, mib},
		{"a short log takes half of the space above the reserve", 1024 * mib, 600 * mib, 512 * mib, 128 * mib},
		{"and no more", 1024 * mib, 600 * mib, 512*mib - 1, 64 * mib},
		{"on a full disk it asks for the smallest size", 1024 * mib, 600 * mib, 0, 16 * mib},
		{"a long log keeps its size while that leaves the reserve", 1024 * mib, 1024 * mib, 1280 * mib, 1024 * mib},
		{"and no longer", 1024 * mib, 1024 * mib, 1280*mib - 1, 256 * mib},
	} {
		o := Options{SegmentBytes: tt.full, ReserveBytes: 256 * mib}
		if got := o.segmentSize(tt.log, tt.free); got != tt.want {
			t.Errorf("%s: %d bytes, want %d", tt.name, got, tt.want)
		}
	}
}

func TestTheSmallestSegmentFitsTheDisk(t *testing.T) {
	for diskMiB, wantMiB := range map[int64]int64{100: 1, 1024: 2, 8191: 8, 8192: 16, 1 << 20: 16} {
		m := vfs.NewMem()
		m.SetCapacity(diskMiB << 20)
		o := Options{FS: m, Dir: "/log", SegmentBytes: 1 << 30}
		o.fitSmallestSegment()
		if o.smallestSegment() != wantMiB<<20 {
			t.Errorf("a disk of %d MiB has segments of %d bytes, want %d MiB", diskMiB, o.smallestSegment(), wantMiB)
		}
	}
}

func TestNineIdleLogsFitOnASmallDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		m.SetCapacity(DefaultReserveBytes + 9*33<<20)
		for i := range 9 {
			l := openGrowing(t, Options{FS: m, Dir: fmt.Sprint("/log", i), Group: testGroup, Instance: testInstance}, newModel())
			must(t, l.add())
			if ok, remark := l.HasSpace(); !ok || l.spare.Load() == nil {
				t.Errorf("log %d has no room or no spare: %s", i, remark)
			}
		}
	})
}

// Preallocated space stays in proportion to the log, while it grows to full-size segments and after retention has made
// it short again.
func TestPreallocationFollowsTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := growing(m, "/log")
		l := openGrowing(t, o, newModel())
		for l.w.active.limit < fullBytes {
			must(t, l.add())
			if used, log := usedBytes(m), l.retainedBytes(); used > 3*log+3*smallestBytes || log > 3*fullBytes {
				t.Fatalf("a log of %d bytes takes %d, in a segment of %d", log, used, l.w.active.limit)
			}
		}
		l.keep(0)
		if size := fileSize(t, m, l.spare.Load().name); size != SegmentHeaderSize+smallestBytes {
			t.Errorf("the spare of a short log has %d bytes", size)
		}
		must(t, l.Close())
		l = openGrowing(t, o, l.want)
		if used := usedBytes(m); used > 3*smallestBytes {
			t.Errorf("a log of one record takes %d bytes after a start", used)
		}
		must(t, l.want.differs(l.Log))
	})
}

// A log of constant length settles on one segment size, and writes over the segments that retention removes.
func TestASteadyLogReusesItsSegments(t *testing.T) {
	for retained, size := range map[int64]int64{2 * smallestBytes: 2 * smallestBytes, fullBytes: fullBytes} {
		synctest.Test(t, func(t *testing.T) {
			l := openGrowing(t, growing(vfs.NewMem(), "/log"), newModel())
			for int64(l.NextPosition()) < 8*size {
				must(t, l.add())
				l.keep(retained)
				if seg := l.w.active; int64(seg.first.position) > 6*size && (seg.reach == 0 || seg.limit != size) {
					t.Fatalf("with %d bytes retained, segment %s has size %d and reach %d", retained, seg.name, seg.limit, seg.reach)
				}
			}
		})
	}
}

// Restarts do not put off the end of a segment, which retention waits for.
func TestSegmentsEndDespiteRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, want := growing(vfs.NewMem(), "/log"), newModel()
		for range 2 * smallestBytes / payloadBytes {
			l := openGrowing(t, o, want)
			must(t, l.add())
			must(t, l.Close())
			want = l.want
		}
		if len(openGrowing(t, o, want).segments) == 1 {
			t.Error("the first segment is still appended to")
		}
	})
}

// Another process fills the disk to its last byte after each append of a growing log, which then goes on or is killed
// and started again. The log takes what it has preallocated, refuses the rest without failing, frees space through
// retention, and goes on.
func TestDiskFillsAtEachPointOfGrowth(t *testing.T) {
	race.SkipSlow(t)
	for bytes := int64(0); bytes < 3*fullBytes; bytes += payloadBytes {
		for _, restart := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				m := vfs.NewMem()
				o := growing(m, "/log")
				l := openGrowing(t, o, newModel())
				l.growTo(bytes)
				room := int64(smallestBytes)
				if restart {
					m = m.KillClone()
					leaveFree(m, 0)
					o.FS = m
					l = openGrowing(t, o, l.want)
				} else {
					leaveFree(m, 0)
					room = max(room, l.Space().Room(0))
				}
				if got := l.fillUp(); got < room-2*recordBytes { // each of two segments may end one record early
					t.Fatalf("full at %d, restart %t: %d of %d preallocated bytes were usable", bytes, restart, got, room)
				}
				if _, err := (transition{before: l.want, after: l.want}).reopened(o, m.CrashClone(nil)); err != nil {
					t.Fatalf("full at %d, restart %t, after a power cut: %v", bytes, restart, err)
				}
				l.keep(0)
				if l.fillUp() == 0 {
					t.Fatalf("full at %d, restart %t: retention has freed nothing", bytes, restart)
				}
				leaveFree(m, 1<<30)
				must(t, l.add())
			})
		}
	}
}

// The keeper has taken the last free space for a spare that is not ready yet. An append waits for it and is not
// refused.
func TestAnAppendWaitsForTheSpareBeingMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		hung, release := m.Hang(func(op vfs.Op) bool { return op.Kind == vfs.OpSync && op.Path == spareName("/log", 1) })
		l := mustOpen(t, growing(m, "/log"))
		<-hung
		leaveFree(m, 0)
		done := make(chan error, 1)
		go func() { done <- l.Append(entriesFrom(1, 1, smallestBytes, payloadBytes)) }()
		synctest.Wait()
		release()
		must(t, <-done)
	})
}

// A follower appends whatever the free space. It uses the disk up to the last small segment, even if its next one
// should be large.
func TestALogUsesTheWholeDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		l := openGrowing(t, growing(m, "/log"), newModel())
		l.growTo(3 * fullBytes)
		leaveFree(m, fullBytes/2)
		l.fillUp()
		if free := l.Space().Free; free > smallestBytes+recordBytes {
			t.Errorf("an append was refused with %d bytes free", free)
		}
	})
}

// Short logs share a disk and take proposals while HasSpace allows it. They leave the reserve but for a smallest
// segment, and retention ends the refusal.
func TestShortLogsShareADisk(t *testing.T) {
	const reserve = 4 * smallestBytes
	for free := int64(reserve + smallestBytes); free < 32*smallestBytes; free += smallestBytes {
		synctest.Test(t, func(t *testing.T) {
			m := vfs.NewMem()
			var logs []*growingLog
			for i := range 3 {
				o := growing(m, fmt.Sprint("/log", i))
				o.SegmentBytes, o.ReserveBytes = 1<<30, reserve
				logs = append(logs, openGrowing(t, o, newModel()))
				must(t, logs[i].add())
			}
			leaveFree(m, free)
			accepts := func(l *growingLog) bool {
				<-time.After(spaceInterval) // virtual time
				ok, _ := l.HasSpace()
				return ok
			}
			for i := 0; accepts(logs[i%4%3]); i++ { // the first log gets half of the traffic
				must(t, logs[i%4%3].add())
			}
			if left := logs[0].Space().Free; left < reserve-smallestBytes-2*recordBytes {
				t.Errorf("with %d bytes free at first, %d of the reserve are left", free, left)
			}
			for _, l := range logs {
				l.keep(0)
			}
			if !accepts(logs[0]) {
				t.Errorf("with %d bytes free at first, retention has not freed the reserve", free)
			}
		})
	}
}

// A clean shutdown removes the spare and trims a reused segment. If the disk then has no space for a spare, the next
// start must still be able to store an election and a retention entry.
func TestASmallSegmentGrowsIfNoSpareFits(t *testing.T) {
	for bytes := int64(0); bytes < 3*fullBytes; bytes += payloadBytes {
		synctest.Test(t, func(t *testing.T) {
			m := vfs.NewMem()
			o := growing(m, "/log")
			l := openGrowing(t, o, newModel())
			for int64(l.NextPosition()) < bytes {
				must(t, l.add())
				l.keep(2 * smallestBytes)
			}
			must(t, l.Close())
			leaveFree(m, smallestBytes/2)
			l = openGrowing(t, o, l.want)
			if l.fillUp() == 0 {
				t.Fatalf("stopped at %d: a record of %d bytes was refused with %d bytes free", bytes, payloadBytes, l.Space().Free)
			}
			if _, err := (transition{before: l.want, after: l.want}).reopened(o, m.CrashClone(nil)); err != nil {
				t.Fatalf("stopped at %d, after a power cut: %v", bytes, err)
			}
		})
	}
}

// An entry that is larger than the active segment and the spare is stored or refused as a whole, whatever the free
// space.
func TestAnEntryLargerThanItsSegment(t *testing.T) {
	const largeBytes = 3 * smallestBytes
	for _, before := range []int64{0, payloadBytes, smallestBytes} {
		for free := int64(0); free <= largeBytes+smallestBytes; free += 2 * pageBytes {
			synctest.Test(t, func(t *testing.T) {
				m := vfs.NewMem()
				o := growing(m, "/log")
				l := openGrowing(t, o, newModel())
				l.growTo(before)
				leaveFree(m, free)
				entries := entriesFrom(l.want.next(), 1, largeBytes, 100)
				if err := l.Append(entries); err == nil {
					l.want = l.want.append(entries)
				} else if !errors.Is(err, ErrFull) || free > largeBytes {
					t.Fatalf("after %d bytes, with %d free: %v", before, free, err)
				}
				must(t, l.add())
				if _, err := (transition{before: l.want, after: l.want}).reopened(o, m.CrashClone(nil)); err != nil {
					t.Fatalf("after %d bytes, with %d free, after a power cut: %v", before, free, err)
				}
			})
		}
	}
}

// A log may have reached the full size while its newest segment is still small. A start does not enlarge that segment
// into the reserve, and Space does not count as preallocated what the disk has refused.
func TestAStartLeavesTheReserve(t *testing.T) {
	for bytes := int64(0); bytes < 3*fullBytes; bytes += payloadBytes {
		for _, free := range []int64{0, fullBytes} {
			synctest.Test(t, func(t *testing.T) {
				m := vfs.NewMem()
				o := growing(m, "/log")
				l := openGrowing(t, o, newModel())
				l.growTo(bytes)
				must(t, l.Close())
				name := l.w.active.name
				before := fileSize(t, m, name)
				leaveFree(m, free)
				o.ReserveBytes = fullBytes
				l = openGrowing(t, o, l.want)
				if after := fileSize(t, m, name); after > before {
					t.Errorf("stopped at %d, %d bytes free: the start has enlarged the segment from %d to %d bytes", bytes, free, before, after)
				}
				if room, got := l.Space().Preallocated, l.fillUp(); got < room-2*recordBytes {
					t.Errorf("stopped at %d, %d bytes free: %d of %d preallocated bytes were usable", bytes, free, got, room)
				}
			})
		}
	}
}

// Retention replaces the spare with a segment that it has removed. An append on a full disk finds one of the two at any
// time.
func TestAnAppendFindsASpareWhileItIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := growing(m, "/log")
		o.SegmentBytes = smallestBytes
		l := openGrowing(t, o, newModel())
		l.growTo(smallestBytes + 2*payloadBytes)
		leaveFree(m, 0)
		replaced, last := l.spare.Load().name, l.LastIndex()
		hung, release := m.Hang(func(op vfs.Op) bool { return op.Changes() && op.Path == replaced })
		retained, appended := make(chan error, 1), make(chan error, 1)
		go func() { retained <- l.Retain(last) }()
		<-hung
		go func() { appended <- l.Append(entriesFrom(last+1, 1, smallestBytes/2, smallestBytes/2, 100)) }()
		synctest.Wait()
		release()
		must(t, errors.Join(<-retained, <-appended))
	})
}

// A segment ends early only on a full disk, where a copy-on-write file system may also refuse to shorten its file. That
// does not fail the log.
func TestASegmentEndsEarlyWithoutBeingTrimmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		o := growing(m, "/log")
		l := openGrowing(t, o, newModel())
		first := entriesFrom(1, 1, payloadBytes/2) // so that the last record of the segment needs another page
		must(t, l.Append(first))
		l.want = l.want.append(first)
		leaveFree(m, 0)
		remove := m.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpTruncate {
				return syscall.ENOSPC
			}
			return nil
		})
		if got := l.fillUp(); got <= smallestBytes {
			t.Errorf("only %d bytes were appended, so the spare was not used", got)
		}
		remove()
		if _, err := (transition{before: l.want, after: l.want}).reopened(o, m.CrashClone(nil)); err != nil {
			t.Error("after a power cut:", err)
		}
		if _, err := Verify(m.KillClone(), o.Dir, nil); err != nil {
			t.Error(err)
		}
	})
}

// The install of a snapshot empties the log, which then takes as little space as a new one.
func TestAResetStartsWithTheSmallestSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		l := openGrowing(t, growing(m, "/log"), newModel())
		l.growTo(3 * fullBytes)
		must(t, l.Reset(500, 1<<20))
		entries := entriesFrom(500, 2, 100)
		must(t, l.Append(entries))
		synctest.Wait()
		l.RemoveReplaced()
		if used := usedBytes(m); used > 3*smallestBytes {
			t.Errorf("a log of one record takes %d bytes after a reset", used)
		}
		checkEntries(t, l.Log, entries)
	})
}

func TestAShortLogTakesAtMostHalfOfTheRoom(t *testing.T) {
	o := growing(vfs.NewMem(), "/log")
	o.SegmentBytes, o.ReserveBytes = 1<<30, 4*smallestBytes
	for free := int64(0); free < 64*smallestBytes; free += smallestBytes / 2 {
		most := max((free-o.ReserveBytes)/2, smallestBytes)
		if got := o.segmentSize(1<<29, free); got > most {
			t.Errorf("with %d bytes free, got a segment of %d bytes, want at most %d", free, got, most)
		}
	}
}

// A file system may report free space that it does not grant, for example under a quota.
func TestASmallSegmentIsTriedWhenALargeOneIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		l := openGrowing(t, growing(m, "/log"), newModel())
		l.growTo(3 * fullBytes)
		m.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpPreallocate && op.Offset > SegmentHeaderSize+smallestBytes {
				return syscall.ENOSPC
			}
			return nil
		})
		for range 3 * fullBytes / payloadBytes {
			must(t, l.add())
		}
	})
}
