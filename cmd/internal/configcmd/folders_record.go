package configcmd

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

// recordFile holds the folderRecord. It is beside the folders, so that it is not copied to the machines.
const recordFile = ".written.json"

// folderRecord says what has been written into the nodes' folders. A file is replaced or deleted only if it is recorded
// and unchanged.
type folderRecord struct {
	Files   map[string]map[string]string `json:"files"`             // SHA-256 by node and slash-separated name
	Removed map[string]bool              `json:"removed,omitempty"` // nodes that get a folder only when they are named

	root    string
	deleted []string // the paths that prune has deleted
}

func readFolderRecord(root string) (*folderRecord, error) {
	r, path := &folderRecord{root: root}, filepath.Join(root, recordFile)
	text, err := config.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if r.Files == nil {
		r.Files = map[string]map[string]string{}
	}
	if r.Removed == nil {
		r.Removed = map[string]bool{}
	}
	return r, nil
}

func (r *folderRecord) save() error {
	text, _ := json.MarshalIndent(r, "", "  ") // maps of strings always encode
	return vfs.Replace(vfs.OS(), filepath.ToSlash(filepath.Join(r.root, recordFile)), func(f vfs.File) error {
		_, err := f.WriteAt(append(text, '\n'), 0)
		return err
	})
}

func checksum(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// owns reports whether a file is as it was written. One behind a symbolic link is not: it may be the original.
func (r *folderRecord) owns(node, name string) bool {
	local := filepath.Join(node, name)
	root, rootErr := filepath.EvalSymlinks(r.root)
	path, err := filepath.EvalSymlinks(filepath.Join(r.root, local))
	if rootErr != nil || err != nil || !filepath.IsLocal(local) || path != filepath.Join(root, local) {
		return false
	}
	text, err := config.ReadFile(path)
	return err == nil && checksum(text) == r.Files[node][filepath.ToSlash(name)]
}

// mayWrite reports whether f is to be written. Somebody else's file stays if it has the right text, and is an error
// otherwise.
func (r *folderRecord) mayWrite(node string, f folderFile) (bool, error) {
	path := filepath.Join(r.root, node, f.name)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || r.owns(node, f.name) {
		return true, nil
	}
	if text, err := config.ReadFile(path); err != nil || !bytes.Equal(text, f.text) {
		return false, fmt.Errorf("%s is not as this command wrote it; move it away, and make your changes in the original", path)
	}
	return false, nil
}

// write puts f into a node's folder. It replaces an earlier copy, including its permissions.
func (r *folderRecord) write(node string, f folderFile) error {
	if may, err := r.mayWrite(node, f); !may {
		return err
	}
	path := filepath.Join(r.root, node, f.name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if r.Files[node] == nil {
		r.Files[node] = map[string]string{}
	}
	r.Files[node][filepath.ToSlash(f.name)] = checksum(f.text)
	return vfs.WriteNew(path, f.text, f.mode)
}

// prune deletes what was written into a node's folder, except for the names in keep, and the directories that this
// leaves empty.
func (r *folderRecord) prune(stderr io.Writer, node string, keep ...string) error {
	for _, name := range slices.Sorted(maps.Keys(r.Files[node])) {
		if slices.Contains(keep, name) {
			continue
		}
		local := filepath.Join(node, name)
		if path := filepath.Join(r.root, local); r.owns(node, name) {
			if err := os.Remove(path); err != nil {
				return err
			}
			r.deleted = append(r.deleted, path)
			for dir := filepath.Dir(local); dir != "."; dir = filepath.Dir(dir) {
				_ = syscall.Rmdir(filepath.Join(r.root, dir)) // it fails unless the directory is empty
			}
		} else if exists(path) {
			fmt.Fprintf(stderr, "warning: %s is no longer needed, but stays because it is not as this command wrote it\n", path)
		}
		delete(r.Files[node], name)
	}
	if len(r.Files[node]) == 0 {
		delete(r.Files, node)
	}
	return nil
}
