package stats

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/vfs"
)

// timedFS measures every fsync of files below dir, labelled with their top-level subdirectory. Acknowledgements wait for those of "commitlog".
type timedFS struct {
	vfs.FS
	dir  string
	took *prometheus.HistogramVec
}

func newTimedFS(fsys vfs.FS, dir string, took *prometheus.HistogramVec) *timedFS {
	return &timedFS{FS: fsys, dir: strings.TrimSuffix(dir, "/") + "/", took: took}
}

func (t *timedFS) Create(name string) (vfs.File, error) {
	f, err := t.FS.Create(name)
	return t.timed(name, f, err)
}

func (t *timedFS) OpenReadWrite(name string) (vfs.File, error) {
	f, err := t.FS.OpenReadWrite(name)
	return t.timed(name, f, err)
}

func (t *timedFS) timed(name string, f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	files, _, below := strings.Cut(strings.TrimPrefix(name, t.dir), "/")
	if !below {
		files = "other"
	}
	return timedFile{f, t.took.WithLabelValues(files)}, nil
}

type timedFile struct {
	vfs.File
	took prometheus.Observer
}

func (f timedFile) Sync() error {
	start := time.Now()
	err := f.File.Sync()
	f.took.Observe(time.Since(start).Seconds())
	return err
}

// Unwrap returns the file system that is timed.
func (t *timedFS) Unwrap() vfs.FS { return t.FS }
