package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

// A server has no cluster file in which a new installation could choose store.when_full = "refuse". Its first start
// puts keepUnreadFile into the node's directory instead. Data without that file keeps the key's default.
const (
	keepUnreadFile = "keep-unread.txt"
	keepUnreadText = "While this file exists, the default of raftmq server --when-full is refuse.\n"
)

// load returns the configuration, with the store.when_full that the flag or the data directory asks for.
func (o *serverCommand) load(cmd *cobra.Command, base config.Config) (*config.Loaded, error) {
	c, err := o.settings.Load(cmd, &base)
	if err != nil {
		return nil, err
	}
	store := &base.Brokers[0].Store
	if !o.ephemeral {
		keeps, err := keepsUnread(c.NodeDir(c.Node))
		if err != nil {
			return nil, fmt.Errorf("%w; choose a writable directory with --data", err)
		}
		if keeps {
			store.WhenFull = "refuse"
		}
	}
	if o.whenFull != "" {
		store.WhenFull = o.whenFull
	}
	return o.settings.Load(cmd, &base)
}

// keepsUnread reports whether a node's directory has keepUnreadFile, which it creates in a new one.
func keepsUnread(dir string) (bool, error) {
	name := filepath.Join(dir, keepUnreadFile)
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		_, err := os.Stat(name)
		return err == nil, nil
	}
	if err := vfs.MakeDir(vfs.OS(), filepath.ToSlash(dir)); err != nil {
		return false, err
	}
	if err := vfs.WriteNew(name, []byte(keepUnreadText), 0o644); err != nil && !errors.Is(err, fs.ErrExist) {
		return false, err
	}
	return true, vfs.OS().SyncDir(filepath.ToSlash(dir))
}
