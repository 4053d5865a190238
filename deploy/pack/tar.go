package main

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// entry is a file of an archive, or a directory if the name ends with a slash.
type entry struct {
	name  string
	mode  int64
	owner int
	data  []byte
	link  string // the target, for a symbolic link
}

// writeTar writes the entries with this time and without the names of users.
func writeTar(w io.Writer, at time.Time, entries []entry) error {
	t := tar.NewWriter(w)
	for _, e := range entries {
		h := &tar.Header{
			Typeflag: tar.TypeReg,
			Name:     e.name,
			Mode:     e.mode,
			Uid:      e.owner,
			Gid:      e.owner,
			Size:     int64(len(e.data)),
			ModTime:  at,
			Format:   tar.FormatPAX,
		}
		if strings.HasSuffix(e.name, "/") {
			h.Typeflag = tar.TypeDir
		} else if e.link != "" {
			h.Typeflag, h.Linkname = tar.TypeSymlink, e.link
		}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		if _, err := t.Write(e.data); err != nil {
			return err
		}
	}
	return t.Close()
}

// writeTarGz makes the file name of the entries.
func writeTarGz(name string, at time.Time, entries []entry) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	z := gzip.NewWriter(f)
	if err := writeTar(z, at, entries); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return f.Close()
}

// tree are the files below dir in the order of their names, below prefix in the archive. Only whether a file is
// executable is taken from its mode.
func tree(dir, prefix string) ([]entry, error) {
	var entries []entry
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		e := entry{
			name: prefix + "/" + filepath.ToSlash(strings.TrimPrefix(path, dir+string(filepath.Separator))),
			mode: 0o644,
		}
		if info.Mode()&0o100 != 0 {
			e.mode = 0o755
		}
		e.data, err = os.ReadFile(path)
		entries = append(entries, e)
		return err
	})
	return entries, err
}
