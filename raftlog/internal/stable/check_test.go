package stable

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/awake"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// TestNoDamageOfTheStoreIsAVote flips bits of bytes that are not zero, clears every page, and cuts the file at every page and
// in the middle of each: the store is quarantined, or has the term and the vote that were stored.
func TestNoDamageOfTheStoreIsAVote(t *testing.T) {
	if race.Enabled {
		t.Skip("a race build ends the process, beyond recovery, where bbolt follows an offset of a damaged page")
	}
	dir := t.TempDir()
	s := openTest(t, dir)
	for term := uint64(1); term <= 5; term++ { // the pages are used again and again
		if err := errors.Join(s.SetUint64([]byte(KeyTerm), term), s.SetUint64([]byte(keyVoteTerm), term), s.Set([]byte(keyVoteCand), []byte("n1@29fefe786ef7"))); err != nil {
			t.Fatal(err)
		}
	}
	s.Close()
	whole, err := os.ReadFile(filepath.Join(dir, File))
	if err != nil {
		t.Fatal(err)
	}
	tried, quarantined, damaged := 0, 0, t.TempDir()
	try := func(what string, at int, content []byte) {
		t.Helper()
		tried++
		if err := os.WriteFile(filepath.Join(damaged, File), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if checkFile(filepath.Join(damaged, File)) != nil {
			quarantined++ // what opening makes of it
			return
		}
		s, err := Open(damaged, func(err error) { t.Error(err) })
		if err != nil {
			t.Errorf("%s at %d: %v", what, at, err)
			return
		}
		defer s.Close()
		term, _ := s.GetUint64([]byte(KeyTerm))
		voted, _ := s.GetUint64([]byte(keyVoteTerm))
		candidate, _ := s.Get([]byte(keyVoteCand))
		if term != 5 || voted != 5 || string(candidate) != "n1@29fefe786ef7" {
			t.Errorf("%s at %d: term %d, vote %d for %q", what, at, term, voted, candidate)
		}
	}
	const page = 4096
	for at := 0; at < len(whole); at += page {
		content := append([]byte(nil), whole...)
		clear(content[at : at+page])
		try("page cleared", at, content)
		if at > 0 {
			try("cut", at, whole[:at])
		}
		try("cut", at+page/2, whole[:at+page/2])
	}
	for at := 0; at < len(whole); at += 11 {
		if whole[at] == 0 {
			continue
		}
		content := append([]byte(nil), whole...)
		content[at] ^= 1 << (at % 8)
		try("bit flipped", at, content)
	}
	t.Logf("sweep: %d corruptions of the stable store, %d quarantined", tried, quarantined)
	if quarantined < 50 {
		t.Error("that is too few")
	}
}

// written returns the file of a store that has a term.
func written(t *testing.T) (name string, content []byte) {
	t.Helper()
	dir := t.TempDir()
	s := openTest(t, dir)
	if err := s.SetUint64([]byte(KeyTerm), 5); err != nil {
		t.Fatal(err)
	}
	s.Close()
	name = filepath.Join(dir, File)
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return name, content
}

// A page that claims to go on for billions of pages, or a free list of billions, is refused before bbolt allocates for them.
func TestNoPageOfTheStoreClaimsMoreThanThereIs(t *testing.T) {
	name, whole := written(t)
	if err := checkFile(name); err != nil {
		t.Fatal(err)
	}
	tried := 0
	for at := 0; at < len(whole); at += 4096 {
		if binary.NativeEndian.Uint64(whole[at:]) != uint64(at/4096) {
			continue
		}
		for what, harm := range map[string]func(page []byte){
			"overflow": func(page []byte) { binary.NativeEndian.PutUint32(page[pageOverflowAt:], 1<<31) },
			"free list": func(page []byte) {
				copy(page[pageFlagsAt:], []byte{pageFreelist, 0, 0xFF, 0xFF, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0})
			},
		} {
			tried++
			content := append([]byte(nil), whole...)
			harm(content[at:])
			if err := os.WriteFile(name, content, 0o600); err != nil {
				t.Fatal(err)
			}
			if checkFile(name) == nil {
				t.Errorf("%s of page %d is not found", what, at/4096)
			}
		}
	}
	if tried < 8 {
		t.Errorf("only %d pages were tried", tried)
	}
}

// A bucket that lies within a page of another one has a page header of its own, which bbolt's checker passes over. A cursor takes what is no leaf for a
// branch, and reads the number of the page below from the memory behind the bucket: if that is 0, it is the same page again, and so on until there is no
// memory left.
func TestABucketOfTheStoreIsALeaf(t *testing.T) {
	name, content := written(t)
	const flags = len("logs") + 16 + 8 // behind the key: the bucket's header, then the page's number
	harmed := 0
	for at := range content {
		if at+flags < len(content) && string(content[at:at+4]) == "logs" && content[at+flags] == 2 {
			content[at+flags] |= 1
			harmed++
		}
	}
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := checkFile(name); harmed == 0 || err == nil || !strings.Contains(err.Error(), "no leaf") {
		t.Errorf("%d buckets harmed: %v", harmed, err)
	}
}

// TestAPauseIsNoStalledWrite: the process stands still while a term is written.
func TestAPauseIsNoStalledWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{clock: awake.New(commitlog.StallGap)}
		began := s.clock.Now()
		s.began.Store(&began)
		time.Sleep(time.Hour)
		if got := s.Stalled(); got != commitlog.StallGap {
			t.Errorf("after a pause the write has been running for %v", got)
		}
	})
}
