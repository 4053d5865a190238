package agent

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// trashDir is where a member's directory goes before it is deleted, so that no crash leaves a part of it under its
// name. No broker group has a dot in its name.
const trashDir = "removed.tmp"

// checkInterval is how often a move's goroutine looks at its member.
const checkInterval = 200 * time.Millisecond

// tasks has, for each move of layout.Group.Work without its phase, the function that ends its goroutines and waits.
type tasks map[layout.Move]func()

func withoutPhase(m layout.Move) layout.Move {
	m.Phase = ""
	return m
}

// current returns a move as a layout has it, and its broker group. That is nil once the move is over.
func current(l *layout.Layout, m layout.Move) (layout.Move, *layout.Group) {
	if g := l.Group(m.Group); g != nil {
		for _, now := range g.Work() {
			if withoutPhase(now) == withoutPhase(m) {
				return now, g
			}
		}
	}
	return m, nil
}

// manageMembers applies each new layout until ctx ends. It owns the tasks.
func (a *Agent) manageMembers(ctx context.Context) {
	tasks := tasks{}
	defer func() {
		for _, stop := range tasks {
			stop()
		}
	}()
	for {
		var retry <-chan time.Time
		if l := a.Layout(); l != nil {
			if err := a.apply(ctx, l, tasks); err != nil {
				a.options.Logger.Error("cannot delete the data of a removed member; retrying", "error", err)
				retry = time.After(retryMax)
			} else {
				a.applied.Store(l.Version)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-a.changed:
		case <-retry:
		}
	}
}

// apply leaves alone the members that the layout does not list: they come from the cluster file.
func (a *Agent) apply(ctx context.Context, l *layout.Layout, tasks tasks) (err error) {
	a.host.Update(l)
	node, running := a.options.Node, a.host.Groups()
	for i := range l.Groups {
		g := &l.Groups[i]
		member, runs := g.Member(node), slices.Contains(running, g.Name)
		switch {
		case g.RunsOn(node) && !runs:
			a.options.Logger.Info("starting a member", "brokerName", g.Name)
			a.host.Start(g.Name)
		case !g.RunsOn(node) && runs && (member != nil || g.Retired):
			a.options.Logger.Info("stopping a member that has moved or is retired", "brokerName", g.Name)
			a.host.Stop(g.Name)
		}

		for m, stop := range tasks {
			if m.Group != g.Name {
				continue
			}
			if _, still := current(l, m); still == nil || !g.RunsOn(node) {
				stop()
				delete(tasks, m)
			}
		}
		for _, m := range g.Work() {
			if tasks[withoutPhase(m)] == nil && g.RunsOn(node) {
				tasks[withoutPhase(m)] = a.startTask(ctx, m)
			}
		}

		if member != nil && member.Removed != 0 {
			err = errors.Join(err, a.deleteData(g.Name, member.Lineage))
		}
	}
	return err
}

// restored returns layout.Report.Restored.
func (a *Agent) restored() map[string]string {
	fsys := a.options.FS
	running := a.host.Groups()
	lineages := map[string]string{}
	names, _ := fsys.List(a.options.Dir) // the next report tries again
	for _, name := range names {
		dir := path.Join(a.options.Dir, name)
		if slices.Contains(running, name) || strings.Contains(name, ".") || raftlog.RestoreNote(raftlog.Options{FS: fsys, Dir: dir}) == "" {
			continue
		}
		if lineage, err := raftlog.StoredLineage(fsys, dir); err == nil {
			lineages[name] = lineage
		}
	}
	return lineages
}

// deleteData deletes the directory of a member that was removed from the log of a lineage. Data of another lineage may
// be the only copy, and is set aside.
func (a *Agent) deleteData(group, lineage string) error {
	fsys := a.options.FS
	dir := path.Join(a.options.Dir, group)
	trash := path.Join(a.options.Dir, trashDir)
	if err := fsys.RemoveAll(trash); err != nil {
		return err
	}
	if stored, err := raftlog.StoredLineage(fsys, dir); err != nil || (stored != "" && stored != lineage) {
		aside := layout.SetAsidePath(a.options.Dir, group, time.Now())
		if err := raftlog.SetAside(fsys, dir, aside); err != nil {
			return err
		}
		a.options.Logger.Warn("the member has left its broker group, but its data here may still be needed; it was set aside", "brokerName", group, "to", aside)
		return nil
	}
	err := raftlog.SetAside(fsys, dir, trash)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	a.options.Logger.Info("deleting the data of a member that has moved", "brokerName", group)
	return fsys.RemoveAll(trash)
}

func (a *Agent) startTask(ctx context.Context, m layout.Move) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { a.lead(ctx, m) })
	if m.From == a.options.Node {
		wg.Go(func() { a.drain(ctx, m) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// drain withdraws the old member of a move once the new one votes, until ctx ends. It reports the member as drained
// when it does not lead and its clients have left, or have had the time to refresh their routes.
func (a *Agent) drain(ctx context.Context, m layout.Move) {
	for {
		if g := a.Layout().Group(m.Group); g != nil && g.Move != nil && g.Move.Phase != layout.Copying {
			break
		}
		if !wait.Sleep(ctx, checkInterval) {
			return
		}
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { a.host.Withdraw(ctx, m.Group) })
	for following := time.Now(); wait.Sleep(ctx, checkInterval); {
		if b, _ := a.host.Broker(m.Group); b != nil {
			if b.Status().Raft.State == "leader" {
				following = time.Now()
				continue
			}
			if _, listedAt := b.LeftRoutes(); (len(listedAt) > 0 || b.Connected() > 0) && time.Since(following) < a.options.Linger {
				continue
			}
		}
		a.drained.Store(m.Group, m.ID)
		return
	}
}
