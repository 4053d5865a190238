package raftlog

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"sync/atomic"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

const (
	lockFile     = "LOCK"
	identityFile = "meta"
)

// identity says whose files a directory holds (design D14). It is made at first start and changes only in Group UUID (once),
// Founding, Addresses, HasLog, and by a recovery (recover.go).
type identity struct {
	Version  int
	Name     string
	Group    string
	Instance hexUUID // of this member; a wiped directory gets another
	// UUID is the group's; zero until the group was founded or this member was handed it.
	UUID hexUUID
	// Lineage is what members of one group have in common to talk to each other; zero means UUID. A recovery gives the group another one.
	Lineage hexUUID
	// Recovering: the group is about to go on from what this member has, with this member alone, or with Founders if it was restored from a backup.
	Recovering bool
	// KeepOffsets: the pending recovery leaves out Options.AfterRecovery.
	KeepOffsets bool `json:",omitempty"`
	// RestoreNote is the caller's note on the restore that made this directory. The pending recovery removes it.
	RestoreNote string `json:",omitempty"`
	// Absent is Options.Absent of that restore.
	Absent   []string `json:",omitempty"`
	ListHash string   // of the peer list under which the group was founded or joined
	// Founding: this member is bootstrapping the group and has not yet written the first entry.
	Founding bool
	// Founders are the first members, once all of them have made the group's UUID durable.
	Founders []ServerID
	// Addresses are those of members that no configuration names: added at runtime, or heard of in a handshake.
	Addresses map[ServerID]string
	// HasLog: the log has been created. An empty one in its place would forget what this instance has acknowledged.
	HasLog bool `json:",omitempty"`
}

func (id *identity) serverID() ServerID { return newServerID(id.Name, commitlog.UUID(id.Instance)) }

func (id *identity) group() commitlog.UUID { return commitlog.UUID(id.UUID) }

func (id *identity) lineage() commitlog.UUID {
	if id.Lineage == (hexUUID{}) {
		return id.group()
	}
	return commitlog.UUID(id.Lineage)
}

// assignment is this member's group as it is handed to others.
func (id *identity) assignment() wire.Assignment {
	return wire.Assignment{Group: id.group(), Lineage: id.lineage(), ListHash: id.ListHash}
}

func (id *identity) hasGroup() bool { return id.UUID != hexUUID{} }

// hexUUID is a UUID that is stored as hex digits.
type hexUUID commitlog.UUID

func (u hexUUID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, u[:]), nil }

func (u *hexUUID) UnmarshalText(b []byte) error {
	d, err := hex.DecodeString(string(b))
	if err == nil && len(d) != len(u) {
		err = fmt.Errorf("UUID of %d bytes", len(d))
	}
	copy(u[:], d)
	return err
}

// directory is a locked data directory and the identity stored in it.
type directory struct {
	fs   vfs.FS
	dir  string
	lock io.Closer

	changing chan struct{}            // full, over the I/O, while the identity or the quarantine mark is changed
	id       atomic.Pointer[identity] // replaced whole, and read while the disk hangs: everybody asks who this member is
}

func newDirectory(fsys vfs.FS, dir string, id identity) *directory {
	d := &directory{fs: fsys, dir: dir, changing: make(chan struct{}, 1)}
	d.id.Store(&id)
	return d
}

// openDirectory locks o.Dir and reads its identity, or makes one if the directory is new. If successor is not nil,
// it also opens the directory of a superseded member, and stores there the lineage that has replaced it.
func openDirectory(o *Options, successor *string) (*directory, error) {
	if err := vfs.MakeDir(o.FS, o.Dir); err != nil {
		return nil, err
	}
	lock, err := o.FS.Lock(path.Join(o.Dir, lockFile))
	if err != nil {
		return nil, fmt.Errorf("directory %s is in use by another process: %w", o.Dir, err)
	}
	d := newDirectory(o.FS, o.Dir, identity{})
	d.lock = lock
	err = d.load(o)
	if err == nil {
		err = d.checkQuarantine(successor)
	}
	if err == nil && o.ForgetAddresses && len(d.identity().Addresses) > 0 {
		err = d.update(func(id *identity) error {
			id.Addresses = nil
			return nil
		})
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return d, nil
}

func (d *directory) load(o *Options) error {
	content, ok, err := smallfile.Read(d.fs, path.Join(d.dir, identityFile))
	switch {
	case errors.Is(err, smallfile.ErrDamaged):
		return fmt.Errorf("%w: %w", ErrQuarantined, err)
	case err != nil:
		return err
	case !ok:
		return d.create(o)
	}
	var id identity
	if err := json.Unmarshal(content, &id); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrQuarantined, identityFile, err)
	}
	if id.Version != 1 {
		return fmt.Errorf("%s: %s has version %d, this program knows 1", d.dir, identityFile, id.Version)
	}
	if id.Name != o.Name || id.Group != o.Group {
		return fmt.Errorf("%w: directory %s belongs to member %s of group %s, not to %s of %s", ErrQuarantined, d.dir, id.Name, id.Group, o.Name, o.Group)
	}
	d.id.Store(&id)
	return nil
}

// create makes the identity of a new instance. A directory that holds data but no identity is not ours to use.
func (d *directory) create(o *Options) error {
	for _, name := range []string{logDir, imagesDir} {
		if names, err := d.fs.List(path.Join(d.dir, name)); err == nil && len(names) > 0 {
			return fmt.Errorf("%w: %s has %s but no %s", ErrQuarantined, d.dir, name, identityFile)
		}
	}
	return d.update(func(id *identity) error {
		*id = identity{Version: 1, Name: o.Name, Group: o.Group, Instance: newUUID()}
		return nil
	})
}

// noteLog records that the log exists. A full disk must not keep a member from starting, so the next start tries again.
func (d *directory) noteLog() error {
	if d.identity().HasLog {
		return nil
	}
	err := d.update(func(id *identity) error {
		id.HasLog = true
		return nil
	})
	if vfs.IsFull(err) {
		return nil
	}
	return err
}

// self is this member. It stays the same for as long as the directory is open.
func (d *directory) self() ServerID {
	id := d.identity()
	return id.serverID()
}

// lineage is that of this member's group, zero while it has none (wire.Member).
func (d *directory) lineage() commitlog.UUID {
	id := d.identity()
	return id.lineage()
}

// identity returns the current one. Its map is never changed in place.
func (d *directory) identity() identity { return *d.id.Load() }

// update changes the identity durably; in memory only once it is on disk. An error of change leaves it as it is.
func (d *directory) update(change func(id *identity) error) error {
	d.changing <- struct{}{}
	defer func() { <-d.changing }()
	next := d.identity()
	next.Addresses = maps.Clone(next.Addresses)
	if err := change(&next); err != nil {
		return err
	}
	content, err := json.MarshalIndent(&next, "", "  ")
	if err != nil {
		return err
	}
	if err := smallfile.Write(d.fs, path.Join(d.dir, identityFile), content); err != nil {
		return fmt.Errorf("%s: %w", identityFile, err)
	}
	d.id.Store(&next)
	return nil
}

func (d *directory) Close() error { return d.lock.Close() }

func newUUID() hexUUID {
	var u hexUUID
	rand.Read(u[:]) // never fails
	return u
}

// listHash is what all members of a list must agree on before a group is founded: names in order. Addresses are no part of
// it, they may be spelt differently on different hosts.
func listHash(peers []Peer) string {
	h := sha256.New()
	for _, p := range peers {
		fmt.Fprintf(h, "%d:%s,", len(p.Name), p.Name)
	}
	return hex.EncodeToString(h.Sum(nil))
}
