package raft

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/hostport"
	"github.com/raftmq/raftmq/internal/wait"
)

// New returns the command "raftmq raft".
func New(env command.Environment) *cobra.Command {
	return command.Group("raft", "Inspect and change the Raft membership and leadership of a broker group", `  raftmq raft list-peers
  raftmq raft transfer-leader --to n2
  raftmq raft rejoin n1`,
		newListPeers(env), newTransferLeader(env), newAddPeer(env), newRemovePeer(env), newDemotePeer(env), newRejoin(env), newRecover(env), newBoundary(env))
}

func newTransferLeader(env command.Environment) *cobra.Command {
	var a command.Admin
	var to string
	cmd := &cobra.Command{
		Use:     "transfer-leader",
		Short:   "Transfer leadership to another member",
		Example: "  raftmq raft transfer-leader\n  raftmq raft transfer-leader --to n2 --group RaftNode00",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.OnLeader(cmd, func(ctx context.Context, c console.Client, group string) error {
				if err := c.Transfer(ctx, group, to); err != nil {
					return err
				}
				leader := newLeader(&a, cmd, group)
				if leader == "" {
					fmt.Fprintf(cmd.OutOrStdout(), "leadership of %s transferred\n", group)
				} else {
					fmt.Fprintf(cmd.OutOrStdout(), "%s leads %s\n", leader, group)
				}
				return command.PrintJSON(cmd, transferResult{group, leader})
			})
		},
	}
	a.Add(cmd, env)
	a.AddChange(cmd)
	cmd.Flags().StringVar(&to, "to", "", "`NODE` to become the leader (default: the most up-to-date member)")
	cmd.RegisterFlagCompletionFunc("to", a.CompleteNodes())
	return command.WithJSON(cmd)
}

// newLeader returns the node that leads group after a transfer, or "" if that is not known soon.
func newLeader(a *command.Admin, cmd *cobra.Command, group string) string {
	ctx, cancel := command.WithTimeout(cmd.Context(), command.LookTimeout)
	defer cancel()
	leader := ""
	_ = wait.Until(ctx, func() bool { // it was handed over all the same
		f, err := a.Look(cmd)
		if err != nil || f.Leader(group) == nil {
			return false
		}
		leader = f.Leader(group).Node
		return true
	})
	return leader
}

func newAddPeer(env command.Environment) *cobra.Command {
	var a command.Admin
	var nonVoter bool
	var limits command.CopyLimits
	cmd := &cobra.Command{
		Use:   "add-peer NODE RAFT-ADDRESS",
		Short: "Add a member, which becomes a voter once it has caught up",
		Long: `Add the member that listens at RAFT-ADDRESS. Start it first, with an empty data directory and a cluster file
that lists it. The command returns when the member has received the state, caught up and become a voter.

To restore an existing member whose data is damaged, use raftmq raft rejoin. The cluster repairs an empty one.`,
		Example: "  raftmq raft add-peer n3 10.0.0.13:40911\n  raftmq raft add-peer n4 10.0.0.14:40911 --non-voter",
		Args:    command.Usage(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := hostport.CheckDialable(args[1]); err != nil {
				return command.Usagef("RAFT-ADDRESS: %w", err)
			}
			return addPeer(&a, cmd, console.NewMember{Node: args[0], Address: args[1], Voter: !nonVoter}, limits)
		},
	}
	a.Add(cmd, env)
	a.NeedToken()
	cmd.Flags().DurationVar(&a.Timeout, "timeout", rejoinTimeout, "maximum time to wait, including the transfer of the snapshot and log")
	cmd.Flags().BoolVar(&nonVoter, "non-voter", false, "add the member as a non-voter")
	limits.Add(cmd)
	return command.WithJSON(cmd)
}

func addPeer(a *command.Admin, cmd *cobra.Command, n console.NewMember, limits command.CopyLimits) error {
	m, _, err := changesOf(a, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := command.WithTimeout(cmd.Context(), a.Timeout)
	defer cancel()
	if n.Voter {
		fmt.Fprintf(cmd.OutOrStdout(), "%s is receiving the snapshot and log of %s, and becomes a voter once it has caught up; waiting up to %v\n", n.Node, m.group, a.Timeout)
	}
	if err := m.add(ctx, cmd.OutOrStdout(), n, limits); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s added to %s\n", n.Node, m.group)
	return command.PrintJSON(cmd, memberResult{m.group, n.Node})
}

func newRemovePeer(env command.Environment) *cobra.Command {
	return memberChange(env, "remove-peer NODE", "Remove a member permanently",
		`  raftmq raft remove-peer n1
  raftmq raft remove-peer n1@3f2a… # select one of two instances with the same name`, "removed from", (*memberChanges).remove)
}

func newDemotePeer(env command.Environment) *cobra.Command {
	return memberChange(env, "demote NODE", "Make a member a non-voter that keeps replicating", "  raftmq raft demote n2", "no longer votes in", (*memberChanges).demote)
}

// memberChange is a command about one member, by node name or by name@instance.
func memberChange(env command.Environment, use, short, example, done string, change func(*memberChanges, context.Context, string) error) *cobra.Command {
	var a command.Admin
	cmd := &cobra.Command{
		Use: use, Short: short, Example: example, Args: command.Usage(cobra.ExactArgs(1)),
		Long: short + `.

The change is refused if the reachable members would not be a majority of the remaining voters, because the
broker group would stop and could not undo it.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			m, f, err := changesOf(&a, cmd)
			if err != nil {
				return err
			}
			ctx, cancel := command.WithTimeout(cmd.Context(), a.Timeout)
			defer cancel()
			if err := change(m, ctx, memberID(f, m.group, args[0])); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s %s %s\n", args[0], done, m.group)
			return command.PrintJSON(cmd, memberResult{m.group, args[0]})
		},
	}
	a.Add(cmd, env)
	cmd.ValidArgsFunction = a.CompleteNodes()
	a.AddChange(cmd)
	return command.WithJSON(cmd)
}

func newBoundary(env command.Environment) *cobra.Command {
	var a command.Admin
	cmd := &cobra.Command{
		Use:   "boundary",
		Short: "Take a snapshot on every member now",
		Long: `Add a snapshot point to the log. Every member writes a snapshot of its state at exactly this index. Retention
removes the log in whole intervals between snapshot points, and new members start from a snapshot.`,
		Example: "  raftmq raft boundary --group RaftNode00",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.OnLeader(cmd, func(ctx context.Context, c console.Client, group string) error {
				index, err := c.Boundary(ctx, group)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "snapshot point of %s at index %d\n", group, index)
				return command.PrintJSON(cmd, boundaryResult{group, index})
			})
		},
	}
	a.Add(cmd, env)
	a.AddChange(cmd)
	return command.WithJSON(cmd)
}

// memberResult is the JSON output of the commands that change one member.
type memberResult struct {
	Group string `json:"group"`
	Node  string `json:"node"`
}

// transferResult is the JSON output of raftmq raft transfer-leader.
type transferResult struct {
	Group  string `json:"group"`
	Leader string `json:"leader,omitempty"`
}

// boundaryResult is the JSON output of raftmq raft boundary.
type boundaryResult struct {
	Group string `json:"group"`
	Index uint64 `json:"index"`
}
