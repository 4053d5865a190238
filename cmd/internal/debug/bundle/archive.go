package bundle

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/raftmq/raftmq/config"
)

// part is a file of a bundle as the user is told of it.
type part struct {
	Name  string `json:"name"`
	Bytes int    `json:"bytes"`
}

// archive is a bundle that is being written. It remembers the first error of writing.
type archive struct {
	redactor
	dir     string // in which everything unpacks
	made    time.Time
	gzip    *gzip.Writer
	tar     *tar.Writer
	parts   []part
	missing []string // what could not be had, and why
	err     error
}

func newArchive(w io.Writer, dir string, made time.Time) *archive {
	a := &archive{dir: dir, made: made, gzip: gzip.NewWriter(w)}
	a.tar = tar.NewWriter(a.gzip)
	return a
}

// add adds a text, if there is one, and what kept it from being whole.
func (a *archive) add(name, text string, err error) {
	name = a.clean(name)
	if err != nil {
		a.lack(name, err)
	}
	if text == "" || a.err != nil {
		return
	}
	text = a.clean(text)
	a.err = a.tar.WriteHeader(&tar.Header{
		Name:    path.Join(a.dir, name),
		Size:    int64(len(text)),
		Mode:    0o600,
		ModTime: a.made,
	})
	if a.err == nil {
		_, a.err = io.WriteString(a.tar, text)
	}
	a.parts = append(a.parts, part{name, len(text)})
}

// lack remembers what could not be had. Problems of a configuration are told without the lines in which they are: a
// misspelt key may have a secret.
func (a *archive) lack(what string, err error) {
	text := err.Error()
	var problems config.Problems
	if errors.As(err, &problems) {
		text = ""
		for _, p := range problems {
			text += fmt.Sprintf("\n  %s:%d: %s", p.Origin, p.Line, p.Message)
		}
	}
	a.missing = append(a.missing, a.clean(what+": "+text))
}

func (a *archive) close() error { return errors.Join(a.err, a.tar.Close(), a.gzip.Close()) }
