package nodefile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Name is the name of the file in a node's directory.
const Name = "node.json"

const bytesMax = 4096

// Identity is the content of the file.
type Identity struct {
	Cluster identity.ClusterID `json:"cluster,omitempty"` // empty until the node has learned it
	NodeID  string             `json:"nodeID"`            // random; a wiped directory gets another

	// AccessControl records that authentication is on. Once the cluster has an id, its layout does that instead.
	AccessControl bool `json:"accessControl,omitempty"`
}

// Read returns the identity of a node's directory, which is zero if there is no file.
func Read(fsys vfs.FS, dir string) (id Identity, err error) {
	name := path.Join(dir, Name)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return id, nil
	} else if err != nil {
		return id, err
	}
	defer f.Close()
	if err := json.NewDecoder(io.NewSectionReader(f, 0, bytesMax)).Decode(&id); err != nil {
		return Identity{}, fmt.Errorf("%s: %w", name, err)
	}
	return id, nil
}

// Write stores the identity durably, and creates the directory if necessary.
func Write(fsys vfs.FS, dir string, id Identity) error {
	text, _ := json.Marshal(id) // plain structs always encode
	return Replace(fsys, dir, Name, append(text, '\n'))
}

// Replace writes a file of a node's directory so that it has its old or its new content after a crash.
func Replace(fsys vfs.FS, dir, name string, content []byte) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	err := vfs.Replace(fsys, path.Join(dir, name), func(f vfs.File) error {
		if _, err := f.WriteAt(content, 0); err != nil {
			return err
		}
		return f.Sync()
	})
	if err != nil {
		return err
	}
	return cmp.Or(fsys.SyncDir(dir), fsys.SyncDir(vfs.Parent(dir)))
}
