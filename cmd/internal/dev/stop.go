package dev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
)

// Down stops the brokers, then the NameServer. What does not end gracefully is killed.
func (d *Directory) Down(ctx context.Context) error {
	nodes, err := d.started()
	if err != nil {
		return err
	}
	if err := d.stopAll(ctx, nodes); err != nil {
		return err
	}
	if err := d.stopAll(ctx, []string{Namesrv}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, exitWait)
	defer cancel()
	_ = wait.Until(ctx, func() bool { return d.unused() == nil }) // unused names the cause
	return d.unused()
}

// unused refuses to call a cluster stopped while some process has the directory of a member locked: one that dev did
// not start, or whose pid file is gone.
func (d *Directory) unused() error {
	locks, err := fs.Glob(os.DirFS(d.Dir), "*/*/LOCK")
	if err != nil {
		return err
	}
	for _, name := range locks {
		lock, err := vfs.OS().Lock(d.Path(name))
		if errors.Is(err, vfs.ErrLocked) {
			return fmt.Errorf("a process that raftmq dev did not start is using %s; stop it first, nothing was removed", d.Path(filepath.Dir(name)))
		}
		if err == nil {
			lock.Close()
		}
	}
	return nil
}

// started are the nodes that have been started, whatever the cluster file says by now.
func (d *Directory) started() ([]string, error) {
	files, err := os.ReadDir(filepath.Dir(d.ParentFile("")))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	var nodes []string
	for _, f := range files {
		if id, ok := strings.CutSuffix(f.Name(), filepath.Base(d.ParentFile(""))); ok && id != Namesrv {
			nodes = append(nodes, id)
		}
	}
	return nodes, nil
}

func (d *Directory) stopAll(ctx context.Context, ids []string) error {
	errs := make([]error, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() { errs[i] = d.stop(ctx, id) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *Directory) stop(ctx context.Context, id string) error {
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} { // SIGINT does not wait for clients
		signalled := d.signal(id, sig, sig == syscall.SIGINT)
		if len(signalled) == 0 {
			return nil
		}
		d.signal(id, osproc.Resume, false) // one that is frozen could not hear
		bounded, cancel := context.WithTimeout(ctx, stopWait)
		err := d.waitGone(bounded, id, signalled)
		cancel()
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s cannot be stopped; last lines of its log:\n%s", id, d.LogTail(id))
}

// Wipe removes what dev and its nodes made, and the directory if that was all. It needs no cluster file: that may be
// broken or gone.
func (d *Cluster) Wipe() error {
	nodes, err := d.started()
	if err != nil {
		return err
	}
	if d.load() == nil {
		nodes = append(nodes, d.Config.Nodes()...)
	}

	paths := []string{d.Path("run"), d.Path("log")}
	if d.File == ClusterFile { // else it is the user's
		paths = append(paths, d.Path(SecretFile), d.Path(NamesrvSecretFile), d.Path(TokenFile), d.Path(ClusterFile))
	} else if c, err := config.Load(config.Source{File: d.ConfigFile}); err == nil && c.Admin.TokenFile == "" { // dev has made the token
		paths = append(paths, d.Path(TokenFile))
	}
	if d.Tier {
		paths = append(paths, d.Path(tierDir))
	}
	for _, n := range nodes {
		paths = append(paths, d.Path(n))
	}

	for _, p := range append(paths, d.Path(stateFile)) { // last: it says whose directory this is
		if err := os.RemoveAll(p); err != nil {
			return err
		}
	}
	if left, err := os.ReadDir(d.Dir); err == nil && len(left) == 0 {
		return os.Remove(d.Dir)
	}
	return nil
}

// stopWait bounds how long dev waits for a process that was told to end, beside the time in which it serves the clients
// that are left.
const stopWait = 40 * time.Second
