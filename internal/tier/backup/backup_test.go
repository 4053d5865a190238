package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/test/formatpage"
)

const archive = "g0/id"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestChainAfter(t *testing.T) {
	c := func(first, last offset.Index) Chunk { return Chunk{First: first, Last: last} }
	for _, test := range []struct {
		name   string
		chunks []Chunk
		want   Chain
	}{
		{"no chunks", nil, Chain{Last: 10}},
		{"chunks up to the snapshot are left out", []Chunk{c(1, 5), c(6, 10), c(11, 12)}, Chain{Chunks: []Chunk{c(11, 12)}, Last: 12}},
		{"a chunk may span the snapshot", []Chunk{c(6, 11), c(12, 12)}, Chain{Chunks: []Chunk{c(6, 11), c(12, 12)}, Last: 12}},
		{"of two leaders' chunks the longer counts", []Chunk{c(11, 14), c(11, 20), c(15, 18), c(19, 25)}, Chain{Chunks: []Chunk{c(11, 20), c(19, 25)}, Last: 25}},
		{"a gap of one entry is a missing chunk", []Chunk{c(11, 14), c(16, 20)}, Chain{Chunks: []Chunk{c(11, 14)}, Last: 14, Missing: 15}},
		{"a gap before a new start is not", []Chunk{c(11, 14), c(20, 21), {20, 22, true}, c(23, 30)}, Chain{Chunks: []Chunk{c(11, 14)}, Last: 14}},
		{"a later start explains no earlier gap", []Chunk{c(11, 14), c(17, 18), {20, 22, true}}, Chain{Chunks: []Chunk{c(11, 14)}, Last: 14, Missing: 16}},
	} {
		if got := (Listing{Chunks: test.chunks}).ChainAfter(10); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
}

func putSnapshot(t *testing.T, h History, m *Manifest, partBytes int, content []byte) {
	t.Helper()
	must(t, h.PutSnapshot(t.Context(), m, partBytes, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}))
}

func TestSnapshotOfSeveralParts(t *testing.T) {
	h, m := History{&memstore.Store{}, archive, 1}, &Manifest{Snapshot: 7, Term: 2}
	content := make([]byte, 200<<10)
	rand.NewChaCha8([32]byte{}).Read(content)
	putSnapshot(t, h, m, 64<<10, content)
	putSnapshot(t, h, &Manifest{Snapshot: 7, Term: 1}, 50<<10, content) // a deposed leader's
	read := func() (got []byte, err error) {
		err = h.ReadSnapshot(t.Context(), m, func(r io.Reader) (err error) {
			got, err = io.ReadAll(r)
			return err
		})
		return got, err
	}
	if got, err := read(); err != nil || m.Parts != 4 || !bytes.Equal(got, content) {
		t.Fatalf("%d bytes in %d parts: %v", len(got), m.Parts, err)
	}
	for part := range m.Parts {
		name := h.partName(m, part)
		intact, err := h.Store.Get(t.Context(), name, 0, objectstore.ToEnd)
		must(t, err)
		must(t, h.Store.Delete(t.Context(), name))
		var unusable *ObjectError
		if _, err := read(); !errors.As(err, &unusable) || unusable.Name != name {
			t.Errorf("without %s: %v", name, err)
		}
		must(t, h.Store.Put(t.Context(), name, intact))
	}
}

func TestEveryChangeOfAnObjectIsNoticed(t *testing.T) {
	object := seal("a/b", []byte("payload"))
	if got, err := unseal("a/b", object); err != nil || string(got) != "payload" {
		t.Fatalf("%q, %v", got, err)
	}
	if _, err := unseal("a/c", object); err == nil || !strings.Contains(err.Error(), `another object, "a/b"`) {
		t.Errorf("under another name: %v", err)
	}
	for i := range object {
		changed := slices.Clone(object)
		changed[i] ^= 1
		if _, err := unseal("a/b", changed); err == nil {
			t.Errorf("byte %d was changed", i)
		}
		if _, err := unseal("a/b", object[:i]); err == nil {
			t.Errorf("cut to %d bytes", i)
		}
	}
}

// fill writes, for each of the snapshots, its part, its manifest with the same number as group time, and a chunk of the
// ten entries after it.
func fill(t *testing.T, h History, snapshots ...offset.Index) {
	for _, snapshot := range snapshots {
		m := &Manifest{Snapshot: snapshot, Term: 1, Through: snapshot + 1, GroupTime: int64(snapshot)}
		putSnapshot(t, h, m, ObjectBytes, []byte("state"))
		_, err := h.PutChunk(t.Context(), snapshot+1, false, func(io.Writer) (offset.Index, error) { return snapshot + 10, nil })
		must(t, errors.Join(err, h.PutManifest(t.Context(), m)))
	}
}

func names(t *testing.T, s objectstore.Store) (all []string) {
	for object, err := range s.List(t.Context(), "") {
		must(t, err)
		all = append(all, object.Name)
	}
	return all
}

func TestPrune(t *testing.T) {
	const keepsEarlier = "an earlier owner's may stay longer"
	errFenced := errors.New("fenced")
	for _, test := range []struct {
		name         string
		writtenBy    int64
		owns         error
		earlier, own []offset.Index // the snapshots that remain
	}{
		{"no manifest is old enough", 19, nil, []offset.Index{10, 90}, []offset.Index{20, 30, 40}},
		{"the first manifest replaces the earlier owner's", 20, nil, nil, []offset.Index{20, 30, 40}},
		{"a later manifest replaces the first", 30, nil, nil, []offset.Index{30, 40}},
		{keepsEarlier, 30, nil, []offset.Index{10, 90}, []offset.Index{30, 40}},
		{"the two newest stay for ever", 1000, nil, nil, []offset.Index{30, 40}},
		{"a fenced owner deletes nothing", 1000, errFenced, []offset.Index{10, 90}, []offset.Index{20, 30, 40}},
	} {
		store := func(earlier, own []offset.Index) *memstore.Store {
			s := &memstore.Store{}
			fill(t, History{s, archive, 1}, earlier...)
			fill(t, History{s, archive, 2}, own...)
			fill(t, History{s, archive, 3}, 10)
			fill(t, History{s, archive + "2", 1}, 10)
			must(t, s.Put(t.Context(), archive+"/backup/log/0000000001/notes", nil))
			return s
		}
		s := store([]offset.Index{10, 90}, []offset.Index{20, 30, 40})
		err := History{s, archive, 2}.Prune(t.Context(), test.writtenBy, test.name != keepsEarlier, func(context.Context) error { return test.owns })
		if got, want := names(t, s), names(t, store(test.earlier, test.own)); err != test.owns || !slices.Equal(got, want) {
			t.Errorf("%s: %v\n got %q\nwant %q", test.name, err, got, want)
		}
	}
}

func TestFormatPageListsTheManifest(t *testing.T) {
	var fields, listed []string
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Manifest]()) {
		fields = append(fields, strings.TrimSuffix(f.Tag.Get("json"), ",omitempty"))
	}
	for _, row := range formatpage.Rows(t, "../../../docs/format/bucket-backup.md", "Manifest")[1:] {
		listed = append(listed, strings.Trim(row[0], "`"))
	}
	if !slices.Equal(fields, listed) {
		t.Errorf("fields %q, the page has %q", fields, listed)
	}
}

func FuzzObject(f *testing.F) {
	manifest, _ := json.Marshal(Manifest{Snapshot: 7, Parts: 1, Through: 9})
	f.Add(manifest)
	f.Add(seal("name", manifest))
	f.Fuzz(func(t *testing.T, b []byte) {
		if payload, err := unseal("name", b); err == nil && !bytes.Equal(seal("name", payload), b) {
			t.Error("an object that seal does not write was accepted")
		}
		if m, err := decodeManifest(7, b); err == nil && (m.Snapshot != 7 || m.Through <= 7 || m.Parts < 1) {
			t.Errorf("accepted %+v", m)
		}
	})
}

func FuzzName(f *testing.F) {
	h := History{Archive: archive, Owner: 3}
	f.Add(h.ChunkName(Chunk{5, 9, true}))
	f.Add(h.ManifestName(4))
	f.Add(h.partName(&Manifest{Snapshot: 4, Term: 2}, 11))
	f.Fuzz(func(t *testing.T, name string) {
		for _, dir := range []string{chunksDir, manifestsDir, snapshotsDir} {
			l, ok := parseName(archive, dir, name)
			if ok && (!strings.HasPrefix(name, History{Archive: archive, Owner: l.owner}.dir(dir)) || l.chunk.Last < l.chunk.First) {
				t.Errorf("accepted as %+v in %s", l, dir)
			}
		}
	})
}
