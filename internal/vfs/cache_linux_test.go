package vfs

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestReadOnceLeavesThePageCacheAsItWas(t *testing.T) {
	page := int64(os.Getpagesize())
	content := bytes.Repeat([]byte("0123456789abcdef"), int(page)*16)
	size := int64(len(content))
	file, err := OS().Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt(content, 0); err != nil || file.Sync() != nil {
		t.Fatal(err)
	}
	fd := file.(*osFile).fd
	before, _ := appendUncached(nil, fd, 0, size/page)
	dontNeed(fd, 0, size)
	after, _ := appendUncached(nil, fd, 0, size/page)
	if len(before) > 0 || !slices.Equal(after, []Span{{0, size}}) {
		t.Skip("this file system does not drop pages, or does not tell")
	}

	file.Prefetch(10*page, 2*page)
	b := make([]byte, 2*page)
	if _, err := file.ReadAt(b, 10*page); err != nil || !file.IsCached(10*page+1, page) || file.IsCached(10*page, 3*page) {
		t.Fatalf("after a prefetch of two pages, the cache lacks %v (%v)", uncached(fd, 0, size), err)
	}
	if err := file.ReadCached(b, 10*page); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a read of cached pages: %v", err)
	}

	b = make([]byte, 100*page)
	if n, err := file.ReadOnce(b, 7); err != nil || !bytes.Equal(b[:n], content[7:][:len(b)]) {
		t.Fatalf("read %d bytes, %v", n, err)
	}
	if got, want := uncached(fd, 0, size), []Span{{0, 10 * page}, {12 * page, size - 12*page}}; !slices.Equal(got, want) {
		t.Errorf("the cache lacks %v, want %v", got, want)
	}
}

// BenchmarkCachedRead compares the read that reports a miss with a plain one, for a message in the page cache.
func BenchmarkCachedRead(b *testing.B) {
	file, err := OS().Create(filepath.Join(b.TempDir(), "f"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	message := make([]byte, 1200)
	if _, err := file.WriteAt(message, 0); err != nil {
		b.Fatal(err)
	}
	b.Run("ReadAt", func(b *testing.B) {
		for b.Loop() {
			_, _ = file.ReadAt(message, 0)
		}
	})
	b.Run("ReadCached", func(b *testing.B) {
		for b.Loop() {
			_ = file.ReadCached(message, 0)
		}
	})
}
