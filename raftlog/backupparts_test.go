package raftlog

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// copyParts returns a copy of the leader's snapshot, and overlapping copies of its log from before that snapshot to the
// end.
func copyParts(t *testing.T, c *testCluster, snapshot offset.Index) (parts [][]byte) {
	t.Helper()
	node := c.leader().node
	var out bytes.Buffer
	if err := node.CopySnapshot(&out, snapshot); err != nil {
		t.Fatal(err)
	}
	parts = append(parts, out.Bytes())
	for first, last := snapshot-1, node.Status().CommitIndex; first < last; {
		var out bytes.Buffer
		copied, end, err := node.CopyLog(&out, first, last, 500)
		if err != nil || (copied == last) != (end == node.Status().NextPosition) {
			t.Fatalf("copied to entry %d of %d, position %d: %v", copied, last, end, err)
		}
		parts, first = append(parts, out.Bytes()), copied
	}
	return parts
}

// restoreParts restores a snapshot, unless that is nil, and then copies of the log.
func restoreParts(o Options, parts [][]byte, commit error) (err error) {
	r, err := NewRestorer(o, &listener{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if parts[0] != nil {
		if err := r.Snapshot(bytes.NewReader(parts[0])); err != nil {
			return err
		}
	}
	for _, part := range parts[1:] {
		if err := r.Log(bytes.NewReader(part)); err != nil {
			return err
		}
	}
	return r.Finish(false, func() (string, error) { return "note", commit })
}

func TestRestoreFromParts(t *testing.T) {
	bubble(t, func(t *testing.T, old *testCluster) {
		want := old.sendTexts("a", 10)
		snapshot := old.boundary()
		want = append(want, old.sendTexts("b", 40)...)
		old.pass(time.Second)
		parts := copyParts(t, old, snapshot)

		c := newTestCluster(t, "m0", "m1", "m2")
		c.wipe("m0")
		o := Options{FS: c.nodes["m0"].fs, Dir: "data", RealDir: c.nodes["m0"].real, Group: "g", Name: "m0", Peers: c.peers, SegmentBytes: 64 << 10}
		changed := func(part, at int) [][]byte {
			all := slices.Clone(parts)
			all[part] = slices.Clone(all[part])
			all[part][at] ^= 1
			return all
		}
		adjacent := func(termError byte) []byte { // begins right after the snapshot
			var out bytes.Buffer
			if _, _, err := old.leader().node.CopyLog(&out, snapshot+1, snapshot+1, 1); err != nil {
				t.Fatal(err)
			}
			out.Bytes()[logCopyHeaderBytes-1] ^= termError
			return out.Bytes()
		}
		for name, bad := range map[string][][]byte{
			"a gap":              slices.Delete(slices.Clone(parts), 2, 3),
			"no snapshot":        append([][]byte{nil}, parts[1:]...),
			"another history":    changed(2, 0),
			"another term":       {parts[0], adjacent(1)},
			"a damaged record":   changed(2, len(parts[2])-1),
			"a damaged snapshot": changed(0, len(parts[0])-1),
			"a short snapshot":   {parts[0][:len(parts[0])-1]},
		} {
			if err := restoreParts(o, bad, nil); !errors.Is(err, ErrBackup) {
				t.Errorf("%s: %v", name, err)
			}
		}
		refused := errors.New("refused")
		if err := restoreParts(o, [][]byte{parts[0], adjacent(0)}, refused); !errors.Is(err, refused) {
			t.Errorf("commit failed: %v", err)
		}
		for _, dir := range []string{o.Dir, o.Dir + restoringSuffix} {
			if _, err := o.FS.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s after failed restores: %v", dir, err)
			}
		}

		if err := restoreParts(o, parts, nil); err != nil || RestoreNote(o) != "note" {
			t.Fatalf("note %q: %v", RestoreNote(o), err)
		}
		for _, p := range c.peers {
			c.start(p.Name)
		}
		c.waitLeader()
		want = append(want, c.sendTexts("new", 3)...)
		contains(t, c.converged(10*time.Second), want)
		if note := RestoreNote(o); note != "" {
			t.Errorf("the note after the start: %q", note)
		}
	})
}

// FuzzRestorer passes the same bytes as a snapshot and as a copy of the log. Whatever is wrong with them must be blamed
// on them.
func FuzzRestorer(f *testing.F) {
	meta := (&imageMeta{}).encode()
	f.Add(append(append(make([]byte, snapshotCopyHeaderBytes-1), byte(len(meta))), meta...))
	f.Add(make([]byte, logCopyHeaderBytes+64))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, read := range []func(*Restorer) error{
			func(r *Restorer) error { return r.Snapshot(bytes.NewReader(b)) },
			func(r *Restorer) error { return r.Log(bytes.NewReader(b)) },
		} {
			r, err := NewRestorer(Options{FS: vfs.NewMem(), Dir: "data", Group: "g", Name: "m0", Peers: []Peer{{Name: "m0"}}, SegmentBytes: 64 << 10}, &listener{})
			if err != nil {
				t.Fatal(err)
			}
			if err := read(r); err != nil && !errors.Is(err, ErrBackup) {
				t.Error(err)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}
