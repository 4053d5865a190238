package smallfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/raftmq/raftmq/internal/vfs"
)

const bytesMax = 80 << 20 // the description of an image has a whole entry of the log in it

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrDamaged: the checksum does not match. The caller decides whether the file is needed.
var ErrDamaged = errors.New("damaged file")

// Write replaces name durably: after a crash it has its old or its new content.
func Write(fsys vfs.FS, name string, content []byte) error {
	tmp := name + ".tmp"
	// 1. Write beside the old file; a leftover of an earlier attempt goes first.
	if err := fsys.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := createSynced(fsys, tmp, binary.BigEndian.AppendUint32(content[:len(content):len(content)], crc32.Checksum(content, castagnoli))); err != nil {
		return err
	}
	// 2. Switch.
	if err := fsys.Rename(tmp, name); err != nil {
		return err
	}
	// 3. Make the switch durable.
	return fsys.SyncDir(vfs.Parent(name))
}

func createSynced(fsys vfs.FS, name string, content []byte) error {
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt(content, 0); err != nil {
		return err
	}
	return f.Sync()
}

// Read returns the content of name; ok is false if there is no such file. A bad checksum is ErrDamaged.
func Read(fsys vfs.FS, name string) (content []byte, ok bool, err error) {
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, false, err
	}
	if size < 4 || size > bytesMax {
		return nil, false, fmt.Errorf("%s of %d bytes: %w", name, size, ErrDamaged)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return nil, false, err
	}
	content = b[:size-4]
	if crc32.Checksum(content, castagnoli) != binary.BigEndian.Uint32(b[size-4:]) {
		return nil, false, fmt.Errorf("%s: checksum: %w", name, ErrDamaged)
	}
	return content, true, nil
}

// Remove removes name, which may be absent.
func Remove(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return fsys.SyncDir(vfs.Parent(name))
}
