package state

import (
	"encoding/binary"
	"reflect"
	"testing"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
)

var testTier = Tier{Name: "g/1", Owner: 1, Lineage: "l"}

// nextInterval makes a snapshot point, and returns a record for the log from the end of the archive up to it.
func (m *member) nextInterval(classes ...uint8) *ArchivedInterval {
	m.t.Helper()
	m.must(AppendBoundary(nil))
	a, all := m.state.Archive(), m.state.Boundaries()
	b := all[len(all)-1]
	iv := &ArchivedInterval{Interval: tier.Interval{Upload: tier.Upload{Owner: a.Owner, Term: 1, Boundary: b.Index},
		After: a.Boundary, Start: a.End, End: b.End, IndexBytes: 1}}
	for _, id := range classes {
		iv.Classes = append(iv.Classes, tier.Class{ID: id, Objects: 2, Bytes: 100})
	}
	return iv
}

// fill gives every number in v a value of its own, and every slice one element.
func fill(v reflect.Value, n *int64) {
	*n++
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		v.SetInt(*n * int64(time.Millisecond))
	case v.Kind() == reflect.Bool: // Damaged is optional, so a record with it has a valid prefix
	case v.CanInt():
		v.SetInt(*n)
	case v.CanUint():
		v.SetUint(uint64(*n))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	default:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		for i := range v.Len() {
			fill(v.Index(i), n)
		}
	}
}

func TestArchivedIntervalKeepsEveryField(t *testing.T) {
	want := &ArchivedInterval{}
	fill(reflect.ValueOf(want).Elem(), new(int64))
	b := appendArchivedInterval(nil, want)
	for n := range len(b) + 1 {
		r := reader{src: b[:n]}
		if got := r.archivedInterval(); r.ok() != (n == len(b)) || (r.ok() && !reflect.DeepEqual(got, want)) {
			t.Fatalf("%d of %d bytes decode to %+v, want %+v", n, len(b), got, want)
		}
	}
}

func TestArchiveHasNoGapsAndHoldsTheLog(t *testing.T) {
	m := newMember(t)
	wantCodes(t, m.append(AppendPutTier(nil, testTier, 7)), Stale)
	m.must(AppendPutTier(nil, testTier, 0))
	first, both := m.nextInterval(0), m.nextInterval(0)
	second := *both
	second.After, second.Start = first.Upload.Boundary, first.End
	unknown, foreign := *first, *first
	unknown.End++
	foreign.Upload.Owner++
	wantCodes(t, m.append(AppendRetain(nil, first.Upload.Boundary), AppendArchiveInterval(nil, 1, &second), AppendArchiveInterval(nil, 1, &unknown),
		AppendArchiveInterval(nil, 1, &foreign), AppendArchiveInterval(nil, 2, first)), Stale, Stale, Stale, Stale, Stale)
	wantCodes(t, m.append(AppendArchiveInterval(nil, 1, first), AppendArchiveInterval(nil, 1, first), AppendArchiveInterval(nil, 1, both),
		AppendRetain(nil, second.Upload.Boundary), AppendRetain(nil, first.Upload.Boundary)), OK, Stale, Stale, Stale, OK)
	wantCodes(t, m.append(AppendRemoveTier(nil, "other"), AppendRemoveTier(nil, testTier.Name), AppendRetain(nil, second.Upload.Boundary)), Stale, OK, OK)
}

func TestIntervalIsRepairedOnlyFromTheLogAndByThePresentLeader(t *testing.T) {
	m := newMember(t)
	m.must(AppendPutTier(nil, testTier, 0))
	old := m.nextInterval(0, 1)
	m.must(AppendArchiveInterval(nil, 1, old))
	at, mark := old.Upload.Boundary, AppendMarkDamaged(nil, old.Upload)
	m.must(mark)
	m.checkpoint()
	m.restart()
	m.catchUp()
	if !m.state.Archive().Record(at).Damaged {
		t.Fatal("a restart has lost the mark")
	}
	replace := func(owner uint32, term offset.Term, number uint64) []byte {
		iv := *old
		iv.Upload, iv.Classes = tier.RepairUpload(owner, term, at, number), old.Classes[:1]
		return AppendReplaceInterval(nil, &iv)
	}
	wantCodes(t, m.append(replace(2, 1, 1), replace(1, 2, 1), replace(1, 1, 1), replace(1, 1, 1), mark), Stale, Stale, OK, Stale, Stale)
	if a := m.state.Archive(); a.Record(at).Damaged || a.Bytes != 101 {
		t.Fatalf("after the repair: %+v", a)
	}
	wantCodes(t, m.append(AppendRetain(nil, at), replace(1, 1, 2)), OK, Stale)
}

func TestArchiveOwnerOnlyRises(t *testing.T) {
	m := newMember(t)
	m.must(AppendPutTier(nil, Tier{Name: "g/1", Owner: 2}, 0))
	put := func(t Tier) []byte { return AppendPutTier(nil, t, 0) }
	wantCodes(t, m.append(put(Tier{Name: "g/1", Owner: 1}), put(Tier{Name: "g/1", Owner: 2}), put(Tier{Name: "g/2", Owner: 3}),
		put(Tier{Name: "g/1", Owner: 2, ReadOnly: true})),
		Stale, Stale, Stale, OK)
	iv := m.nextInterval(0)
	wantCodes(t, m.append(AppendArchiveInterval(nil, 1, iv), AppendArchiveInterval(nil, 0, iv), put(Tier{Name: "g/1", Owner: 3})), Stale, OK, OK)
}

func TestArchiveSurvivesCheckpointsAndSnapshots(t *testing.T) {
	m := newMember(t)
	k := consumequeue.Key{Topic: m.createTopic("t", 1).ID}
	m.must(AppendPutArchiveStarts(nil, 0, []QueueStart{{k, 5}}))
	m.must(AppendPutTier(nil, testTier, 0))
	wantCodes(t, m.append(AppendPutArchiveStarts(nil, 0, []QueueStart{{k, 6}})), Stale)
	var at []offset.Index
	for _, classes := range [][]uint8{{0, 1}, {0}, {0}, {}} {
		iv := m.nextInterval(classes...)
		m.must(AppendArchiveInterval(nil, 1, iv))
		at = append(at, iv.Upload.Boundary)
	}
	m.checkpoint()
	before := m.state.Archive()
	m.must(AppendDropObjects(nil, []ClassRef{{at[0], 0}, {at[1], 0}, {at[2], 0}}))
	m.must(AppendForgetObjects(nil, []ClassRef{{at[0], 1}, {at[1], 0}, {at[1], IndexClass}, {at[3], IndexClass}}))
	wantCodes(t, m.append(AppendSkipObject(nil, at[0], tier.DataObject{Class: 1, Number: 1}), AppendSkipObject(nil, at[0], tier.DataObject{Class: 1, Number: 2}),
		AppendSkipObject(nil, at[0], tier.DataObject{Class: 0, Number: 0})), OK, Stale, Stale)
	if len(before.Intervals) != 3 || before.Bytes != 403 || !before.Intervals[0].Readable(0, 0) || !before.Intervals[0].Readable(1, 1) {
		t.Errorf("later commands changed an earlier view: %+v", before)
	}
	m.must(AppendBoundary(nil))
	digest := m.digest()
	check := func(when string, s *State) {
		t.Helper()
		a := s.Archive()
		if len(a.Intervals) != 1 || len(a.Records) != 3 || a.Record(at[1]) != nil || len(a.Record(at[2]).Dropped) != 2 || a.Bytes != 101 || a.Boundary != at[3] ||
			!a.Intervals[0].Readable(1, 0) || a.Intervals[0].Readable(1, 1) || s.FirstArchived(k) != 5 {
			t.Errorf("%s: %+v", when, a)
		}
		if _, got := s.Digest(); got != digest {
			t.Errorf("%s: another digest", when)
		}
	}
	check("applied", m.state)
	m.checkpoint()
	m.restart()
	m.catchUp()
	check("after a restart", m.state)
	index, image, _, err := m.host.NewestImage()
	if err != nil {
		t.Fatal(err)
	}
	other := newMember(t)
	if err := other.state.Install(index, image); err != nil {
		t.Fatal(err)
	}
	check("from a snapshot", other.state)
}

// Each command copies the lists of intervals. There are about three commands for each interval.
func BenchmarkArchiveCommandWith100000Intervals(b *testing.B) {
	m, a := newMachine(noQueues{}), &Archive{Tier: testTier}
	for i := range offset.Index(100_000) {
		a.put(&ArchivedInterval{Interval: tier.Interval{Upload: tier.Upload{Boundary: i + 1}, Classes: []tier.Class{{ID: 1, Objects: 1}}}})
	}
	payload := append(binary.BigEndian.AppendUint64(nil, 1), 1)
	b.ReportAllocs()
	for b.Loop() {
		archiveOf(m).Store(a)
		m.applyDropObjects(entry{}, payload, &raftlog.Result{})
	}
	snapshotBytes := 0
	archiveOf(m).records(func(key string, value []byte) { snapshotBytes += len(key) + len(value) })
	b.ReportMetric(float64(snapshotBytes), "snapshot-B")
}
