package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/vfs"
)

// stdio stands for standard input or output in the place of a file.
const stdio = "-"

// syncEvery bounds the bytes of a file that are not on the disk yet. Written all at once, they would delay the fsyncs
// of a node on the same disk.
const syncEvery = 4 << 20

// target is where a backup is written to: a file that gets its name when it is whole, or standard output.
type target struct {
	name    string
	out     io.Writer
	file    *os.File // nil for standard output
	written int64
	err     error // the error of a write, to tell it from that of a read
}

// newTarget opens a target. It refuses to overwrite an existing file.
func newTarget(name string, stdout io.Writer) (*target, error) {
	if name == stdio {
		if command.IsTerminal(stdout) {
			return nil, command.Usagef("cannot write a backup to a terminal; specify a file, or use a pipe: raftmq backup create - | …")
		}
		return &target{name: name, out: stdout}, nil
	}
	if _, err := os.Lstat(name); err == nil {
		return nil, command.Usagef("%s exists; choose another name or remove it", name)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".part-*") // readable by its owner only
	if err != nil {
		return nil, err
	}
	return &target{name: name, out: f, file: f}, nil
}

func (t *target) Write(b []byte) (int, error) {
	n, err := t.out.Write(b)
	before := t.written
	t.written += int64(n)
	if err == nil && t.file != nil && t.written/syncEvery > before/syncEvery {
		err = t.file.Sync()
	}
	if err != nil {
		t.err = err
	}
	return n, err
}

// finish gives the file its name, durably.
func (t *target) finish() error {
	if t.file == nil {
		return command.Sync(t.out)
	}
	t.err = t.file.Sync()
	if t.err == nil {
		t.err = t.file.Close()
	}
	if t.err == nil {
		t.err = t.publish()
	}
	if t.err != nil {
		return t.drop(t.err)
	}
	return vfs.OS().SyncDir(filepath.Dir(t.name))
}

// publish gives the file its final name, unless another file of that name has been created meanwhile.
func (t *target) publish() error {
	err := os.Link(t.file.Name(), t.name)
	switch {
	case err == nil:
		return os.Remove(t.file.Name())
	case errors.Is(err, fs.ErrExist):
		return command.Usagef("another process created the file during the backup; that file is unchanged and the backup was discarded. Choose another name")
	}
	return os.Rename(t.file.Name(), t.name) // a file system without links
}

// drop removes what was written, and says what went wrong.
func (t *target) drop(err error) error {
	if t.file != nil {
		t.file.Close()
		os.Remove(t.file.Name())
	}
	if vfs.IsFull(t.err) {
		return fmt.Errorf("%s: the disk is full after %s, and nothing was kept: %w", t.name, command.RoundSize(t.written), t.err)
	}
	if t.err != nil {
		return fmt.Errorf("%s: %w", t.name, t.err)
	}
	return fmt.Errorf("the backup was interrupted after %s, and nothing was kept; run the command again: %w", command.RoundSize(t.written), err)
}
