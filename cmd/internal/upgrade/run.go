package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/wait"
)

// undoTimeout bounds how long a node that was drained in vain is asked to take part again.
const undoTimeout = 10 * time.Second

// upgrade restarts nodes one after the other.
type upgrade struct {
	ports       []string // admin ports of the cluster
	empty       []*node  // the nodes without a member
	credentials *console.Credentials
	wanted      string // version, "" if any will do
	restarter   restarter
	timeout     time.Duration // for one node
	say         func(format string, args ...any)
}

// run does the steps. Whose turn it is follows from who leads then.
func (u *upgrade) run(ctx context.Context, steps []*step) error {
	left := slices.DeleteFunc(slices.Clone(steps), func(s *step) bool { return s.Action == "leave" })
	for len(left) > 0 {
		began := time.Now()
		limited, cancel := command.WithTimeout(ctx, u.timeout)
		s, err := u.next(limited, left)
		cancel()
		if err != nil {
			return err
		}
		s.TookMS = time.Since(began).Milliseconds()
		left = slices.DeleteFunc(left, func(other *step) bool { return other == s })
	}
	limited, cancel := command.WithTimeout(ctx, u.timeout)
	defer cancel()
	_, err := u.settled(limited)
	return err
}

// next restarts the node whose turn it is.
func (u *upgrade) next(ctx context.Context, left []*step) (*step, error) {
	s, n, err := u.found(ctx, left)
	if err != nil {
		return s, err
	}
	if n.answers() || s.Action != "start" { // one that answered when it was planned may only be slow, and has clients
		c, err := u.settled(ctx)
		if err != nil {
			return s, err
		}
		s, n = turn(allNodes(ctx, c, u.empty), left) // another may lead by now
		look := func() *console.Nodes { return u.credentials.LookAt(ctx, u.ports) }
		_, err = drain(ctx, c, n, look, func(text string) { u.say("%s", text) })
		if err != nil && !errors.Is(err, errNoDrain) {
			return s, u.undo(n, err)
		}
	}

	u.say("%s: restarting", n.name)
	if err := u.restarter.restart(ctx, n); err != nil {
		return s, u.undo(n, fmt.Errorf("%s was not restarted: %w", n.name, err))
	}
	now, err := u.back(ctx, n)
	if err != nil {
		return s, u.undo(n, err)
	}

	s.After = now.version
	u.say("%s: runs %s", n.name, s.After)
	if u.wanted != "" && !runs(s.After, u.wanted) {
		return s, fmt.Errorf("%s was restarted and runs %s, not %s: install the new binary before the restart; no further node was restarted", n.name, s.After, u.wanted)
	}
	return s, nil
}

// found returns whose turn it is as soon as that node answers, or the others do not hear from it, either: one that runs
// has clients, however slow its admin port is.
func (u *upgrade) found(ctx context.Context, left []*step) (s *step, n *node, err error) {
	err = wait.Until(ctx, func() bool {
		c := u.credentials.LookAt(ctx, u.ports)
		s, n = turn(allNodes(ctx, c, u.empty), left)
		return ctx.Err() == nil && (n.answers() || s.Action != "start" || !c.HeardFrom(n.name))
	})
	if err != nil {
		err = command.Unhealthyf("%s is running according to its peers, but does not answer at %s", n.name, n.admin)
	}
	return s, n, err
}

// turn is the first node of the order that is left.
func turn(all []*node, left []*step) (*step, *node) {
	for _, s := range left {
		if named(all, s.Node) == nil { // nobody answers who knows it
			all = append(all, &node{name: s.Node, host: s.planned.host, admin: s.planned.admin})
		}
	}
	for _, n := range order(all) {
		for _, s := range left {
			if s.Node == n.name {
				return s, n
			}
		}
	}
	return nil, nil
}

// settled returns when every member of every group serves and has caught up.
func (u *upgrade) settled(ctx context.Context) (c *console.Nodes, err error) {
	missing := ""
	said := ""
	began := time.Now()
	err = wait.Until(ctx, func() bool {
		c = u.credentials.LookAt(ctx, u.ports)
		if wait.Expired(ctx) {
			return false // nobody had the time to answer
		}
		if missing = unsettled(c); missing != "" && withoutDigits(missing) != withoutDigits(said) && time.Since(began) > quietFor {
			said = missing
			u.say("waiting: %s", missing)
		}
		return missing == ""
	})
	if err != nil {
		return c, command.Unhealthyf("the next node has to wait: %s\nsee raftmq cluster status, and run the command again to resume", missing)
	}
	return c, nil
}

// back returns the node as soon as another process of it serves.
func (u *upgrade) back(ctx context.Context, n *node) (now *node, err error) {
	last := "it does not answer"
	err = wait.Until(ctx, func() bool {
		c := u.credentials.LookAt(ctx, u.ports)
		now = named(allNodes(ctx, c, u.empty), n.name)
		switch {
		case now == nil || !now.answers():
			if !wait.Expired(ctx) {
				last = "it does not answer"
			}
		case now.started.Equal(n.started):
			last = "the process has not been restarted"
		case slices.ContainsFunc(c.Members, func(m console.NodeMember) bool { return m.Node == n.name && !m.Serving }):
			last = "it is not serving yet"
		default:
			return true
		}
		return false
	})
	if err != nil {
		return nil, command.Unhealthyf("%s is not back: %s", n.name, last)
	}
	return now, nil
}

// undo has a node take part again that was drained and still runs, and returns err.
func (u *upgrade) undo(n *node, err error) error {
	ctx, cancel := command.WithTimeout(context.Background(), undoTimeout)
	defer cancel()
	port := u.credentials.Client(n.admin)
	if d, asked := port.Drained(ctx); asked != nil || d.Since.IsZero() {
		return err
	}
	if _, undone := port.Undrain(ctx); undone != nil {
		return errors.Join(err, fmt.Errorf("%s is still drained; raftmq node drain %s --undo returns it to service: %w", n.name, n.name, undone))
	}
	return fmt.Errorf("%w\n%s is still in service; run the command again to resume", err, n.name)
}
