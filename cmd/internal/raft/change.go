package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/wait"
)

// memberChanges sends membership changes to the current leader of a broker group. Every change is idempotent, so it can
// be repeated after an unknown outcome.
type memberChanges struct {
	adminPorts  []string
	group       string
	credentials *console.Credentials
	before      []string // member ids before the change
}

// changesOf selects the broker group that the flags name. It also returns the state of the cluster before any change.
func changesOf(a *command.Admin, cmd *cobra.Command) (*memberChanges, *console.Nodes, error) {
	f, err := a.Look(cmd)
	if err != nil {
		return nil, nil, err
	}
	group, err := a.TheGroup(f)
	return newChanges(f, group), f, err
}

func newChanges(f *console.Nodes, group string) *memberChanges {
	m := &memberChanges{adminPorts: f.Ports(), group: group, credentials: f.Credentials()}
	for _, p := range f.Raft[group].Members {
		m.before = append(m.before, p.ID)
	}
	return m
}

// apply repeats a change until its outcome is known, at the new leader after a fail-over. If ctx ends or no leader is
// elected first, the error says that the outcome is unknown.
func (m *memberChanges) apply(ctx context.Context, change func(ctx context.Context, leader console.Client) error) error {
	var unknown error
	tick := time.NewTicker(rejoinPoll)
	defer tick.Stop()
	for {
		leader, err := m.leader(ctx)
		if err != nil && unknown != nil {
			return outcomeUnknown(unknown)
		}
		if err != nil {
			return err
		}

		err = m.attempt(ctx, leader, change)
		var refused *console.RefusedError
		var dial *net.OpError
		switch {
		case err == nil:
			return nil
		case errors.As(err, &refused) && refused.Status == http.StatusPreconditionFailed:
			return command.Unhealthyf("%w\nnothing was changed", err)
		case errors.As(err, &refused) && !refused.Unknown && refused.Status != http.StatusConflict:
			return err
		case errors.As(err, &refused) && !refused.Unknown, errors.As(err, &dial) && dial.Op == "dial": // not the leader any more, or the request was not sent
		default:
			unknown = err
		}

		select {
		case <-tick.C:
		case <-ctx.Done():
			if unknown != nil {
				return outcomeUnknown(unknown)
			}
			return err
		}
	}
}

// attempt sends one request, and cancels it when another member becomes the leader: a paused process keeps its
// connections open without answering.
func (m *memberChanges) attempt(ctx context.Context, leader *console.NodeMember, do func(ctx context.Context, leader console.Client) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		tick := time.NewTicker(command.LookTimeout)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			if now := m.credentials.LookAt(ctx, m.adminPorts).Leader(m.group); now != nil && now.ID != leader.ID {
				cancel(fmt.Errorf("%s is now the leader, and %s has not answered", now.ID, leader.ID))
			}
		}
	}()
	err := do(ctx, m.credentials.Client(leader.Admin))
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

func outcomeUnknown(err error) error {
	return fmt.Errorf("outcome unknown, the change may have been applied or may still take effect: %w\ncheck raftmq raft list-peers; it is safe to run the command again", err)
}

// leader returns the leader of the broker group, waiting for an election if necessary.
func (m *memberChanges) leader(ctx context.Context) (*console.NodeMember, error) {
	bounded, cancel := command.WithTimeout(ctx, command.ElectionWait)
	defer cancel()
	var f *console.Nodes
	_ = wait.Until(bounded, func() bool { // LeaderClient reports a missing leader
		if now := m.credentials.LookAt(bounded, m.adminPorts); f == nil || !wait.Expired(bounded) {
			f = now
		}
		return f.Leader(m.group) != nil || f.HiddenLeader(m.group) != ""
	})
	_, err := command.LeaderClient(f, m.group)
	return f.Leader(m.group), err
}

// memberID resolves a node name to its member id, so that a repeated change cannot affect a newer instance of that
// node. A name that matches no member or several is returned unchanged, for the leader to refuse.
func memberID(f *console.Nodes, group, name string) string {
	var ids []string
	for _, p := range f.Raft[group].Members {
		if p.Node == name {
			ids = append(ids, p.ID)
		}
	}
	if len(ids) != 1 {
		return name
	}
	return ids[0]
}

// transferAway transfers leadership if id, which is about to lose its vote, is the leader. Otherwise the broker group
// would have no leader until the election timeout. A failure is ignored, because the change that follows reports the
// cause.
func (m *memberChanges) transferAway(ctx context.Context, id string) {
	leader, err := m.leader(ctx)
	if err != nil || leader.ID != id {
		return
	}
	_ = m.attempt(ctx, leader, func(ctx context.Context, c console.Client) error {
		if err := c.ConfirmWithout(ctx, m.group, id); err != nil {
			return err
		}
		return c.HandOver(ctx, m.group)
	})
}

// remove removes a member. "Not found" is a success for a former member, because an earlier attempt may have removed
// it.
func (m *memberChanges) remove(ctx context.Context, id string) error {
	m.transferAway(ctx, id)
	return m.apply(ctx, func(ctx context.Context, c console.Client) error {
		err := c.RemoveMember(ctx, m.group, id)
		var refused *console.RefusedError
		if errors.As(err, &refused) && refused.Status == http.StatusNotFound && slices.Contains(m.before, id) {
			return nil
		}
		return err
	})
}

func (m *memberChanges) demote(ctx context.Context, id string) error {
	m.transferAway(ctx, id)
	return m.apply(ctx, func(ctx context.Context, c console.Client) error { return c.DemoteMember(ctx, m.group, id) })
}

// add returns when the member has become a voter or, for a non-voter, when it has been added. It tells out of pauses.
func (m *memberChanges) add(ctx context.Context, out io.Writer, n console.NewMember, limits command.CopyLimits) error {
	n.Rate, n.IgnoreSpace = limits.BytesPerSecond(), limits.IgnoreSpace
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() { m.reportPauses(ctx, out, n.Node) })
	err := m.apply(ctx, func(ctx context.Context, c console.Client) error { return c.AddMember(ctx, m.group, n) })
	if refused, ok := errors.AsType[*console.RefusedError](err); ok && refused.Status == http.StatusInsufficientStorage {
		return fmt.Errorf("%w\n%s", err, command.SpaceHint)
	} else if ok && refused.Status == http.StatusBadRequest && (n.Rate > 0 || n.IgnoreSpace) {
		return fmt.Errorf("--rate and --ignore-space need a leader that runs release 0.8: %w", err)
	}
	if err != nil && n.Voter {
		return fmt.Errorf("%s may be a non-voting member; %w", n.Node, err)
	}
	return err
}

// reportPauses prints a line whenever the leader pauses the copy to a node, until ctx ends.
func (m *memberChanges) reportPauses(ctx context.Context, out io.Writer, node string) {
	for wasPaused := false; wait.Sleep(ctx, command.LookTimeout); {
		peers := m.credentials.LookAt(ctx, m.adminPorts).Raft[m.group].Members
		at := slices.IndexFunc(peers, func(p console.RaftPeer) bool { return p.Node == node && p.Paused != "" })
		if at >= 0 && !wasPaused {
			fmt.Fprintln(out, "paused:", command.Plain(peers[at].Paused))
		}
		wasPaused = at >= 0
	}
}
