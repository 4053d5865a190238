package raft

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

func newRecover(env command.Environment) *cobra.Command {
	o := &memberFlags{}
	var yes, riskTwo bool
	cmd := &cobra.Command{
		Use:   "recover [NODE]",
		Short: "Recover a broker group from one member after losing the majority permanently",
		Long: `A broker group that has lost its majority cannot acknowledge messages until the members return. If they never
will, this command makes one stopped member the only member. Its log is kept in full, but messages that only
the other members stored are lost. The command shows the member's last entry and asks for confirmation; if
several members survive, choose the one with the latest entry. Queue offsets are renumbered, so that running
consumers skip no new message.

Stop every node of the broker group and run the command on the surviving node's machine. Then start that node,
and restore each of the others with raftmq raft rejoin, which moves its old directory aside. Do not start them
with their old directories: they cannot communicate with the recovered broker group, and a majority of them
would revive the old one. In a dev cluster the old directories are moved aside at once, because raftmq dev up
starts every node.

A member counts as lost if its machine refuses connections to its Raft port. A member that does not respond at
all may be partitioned or paused, so the command reports it and changes nothing. If its machine is permanently
gone, add --risk-two-leaders.`,
		Example: `  raftmq raft recover n0 --dir ./raftmq-dev
  raftmq raft recover -c cluster.hcl --node n0`,
		Args: command.Usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := o.resolve(cmd, args)
			if err != nil {
				return err
			}
			return m.recover(cmd, yes, riskTwo)
		},
	}
	o.add(cmd, env)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&riskTwo, "risk-two-leaders", false, "proceed although unresponsive members may still be running and acknowledging messages, which would be lost")
	return command.WithJSON(cmd)
}

// recover makes the member the only one of its group, after it has said what that means.
func (r *localMember) recover(cmd *cobra.Command, yes, riskTwo bool) error {
	group := r.group.Name
	if err := r.ended(cmd.Context()); err != nil {
		return err
	}
	dir := r.config.MemberDir(r.node, group)
	if err := command.CheckOwner(cmd, dir); err != nil {
		return err
	}
	s, err := raftlog.OpenSurvivor(raftlog.Options{FS: vfs.OS(), Dir: dir, Group: group, Name: r.node})
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w\nstop the node first; nothing was changed", err)
	case errors.Is(err, fs.ErrNotExist):
		return command.Usagef("%s has no directory %s: there is nothing to recover from", r.node, dir)
	case err != nil:
		return err
	}
	defer s.Close()
	var voters []string
	for _, v := range s.Voters {
		voters = append(voters, v.Name())
	}
	fmt.Fprintf(r.out, `%s was a member of %s with the voters %s.
Its last entry is %d of term %d, written %s. Messages that were acknowledged after this entry will be lost.
`, s.ID, group, command.OrDash(strings.Join(voters, ", ")), s.LastIndex, s.LastTerm, s.LastAppended.UTC().Format(time.RFC3339))
	if silent := r.silent(cmd.Context(), voters); len(silent) > 0 {
		said := "these members may still be running:\n  " + strings.Join(silent, "\n  ")
		if !riskTwo {
			return command.Usagef("%s\nif they form a majority, they have their own leader, and the messages it acknowledges would be missing from %s. Nothing was changed;\nstop these nodes, or add --risk-two-leaders if they can never come back", said, r.node)
		}
		fmt.Fprintln(r.out, said)
	}
	if !yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "Recover with "+r.node+" as the only member of "+group+"?") {
		return command.Usagef("nothing was changed; answer y, or add --yes")
	}
	if err := r.ended(cmd.Context()); err != nil { // the question may have stood for long
		return err
	}
	if err := r.giveUpOthers(); err != nil {
		return err
	}
	if err := errors.Join(s.Recover(), s.Close()); err != nil {
		return err
	}
	fmt.Fprintf(r.out, "%s is the only member of %s now\n", r.node, group)
	next := "start it, for instance with: " + r.start
	if r.dev != nil {
		if err := r.dev.Start(r.node); err != nil {
			return err
		}
		next = "it was started"
	}
	fmt.Fprintf(r.out, "%s; bring the others back with: raftmq raft rejoin NODE %s\n", next, r.named)
	return command.PrintJSON(cmd, memberResult{group, r.node})
}

// giveUpOthers sets the directories of the other members aside where dev up would start them: two of three would be a majority of the group as it
// was, elect a leader and acknowledge what nobody sees again.
func (r *localMember) giveUpOthers() error {
	if r.dev == nil {
		return nil
	}
	for _, p := range r.group.Peers {
		if p.ID == r.node {
			continue
		}
		if err := r.setAside(p.ID); err != nil {
			return fmt.Errorf("%w\nstop %s first; %s was not changed", err, p.ID, r.node)
		}
	}
	return nil
}

// silent are the other members of which nobody knows that they have ended, with what is known. Only a machine that refuses connections to a member's Raft
// port says so; a port that takes them and a network that swallows them do not. voters are those that the survivor knows.
func (r *localMember) silent(ctx context.Context, voters []string) []string {
	said := make([]string, len(r.group.Peers))
	var wg sync.WaitGroup
	for i, p := range r.group.Peers {
		if p.ID != r.node {
			wg.Go(func() { said[i] = silence(ctx, p) })
		}
	}
	wg.Wait()
	for _, v := range voters {
		if r.group.Peer(v) == nil {
			said = append(said, v+": it is a voter, but the cluster file has no address for it")
		}
	}
	return slices.DeleteFunc(said, func(s string) bool { return s == "" })
}

// silence is what is known of a peer that may live, "" if it does not.
func silence(ctx context.Context, p config.Peer) string {
	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	conn, err := machine.Dial(ctx, p.Raft)
	switch {
	case err == nil:
		conn.Close()
		return p.ID + ": its Raft port " + p.Raft + " accepts connections, but its admin port does not answer"
	case errno.Is(err, syscall.ECONNREFUSED):
		return ""
	}
	return fmt.Sprintf("%s: %v", p.ID, err)
}

// ended returns nil if no member of the group answers at its admin port.
func (r *localMember) ended(ctx context.Context) error {
	f := r.credentials.LookAt(ctx, r.addresses)
	if err := command.Denied(f); err != nil {
		return fmt.Errorf("a running node does not report its broker groups; nothing was changed: %w", err)
	}
	var running []string
	for _, m := range f.Members {
		if m.Group == r.group.Name {
			running = append(running, m.Node)
		}
	}
	if len(running) == 0 {
		return nil
	}
	answers := "answer"
	if running = slices.Compact(running); len(running) == 1 {
		answers = "answers"
	}
	return command.Usagef("%s of %s %s; nothing was changed\nif the broker group has a leader, restore the member with raft rejoin; if it cannot elect one, stop these nodes first", strings.Join(running, " and "), r.group.Name, answers)
}
