package raft

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// rejoinNode restores the members of a node with several broker groups: those that need it if the node runs, and
// otherwise all. The failure of one does not hold up the others.
func rejoinNode(ctx context.Context, cmd *cobra.Command, members []*localMember) error {
	var all []*rejoining
	for _, m := range members {
		if err := m.hasPeers(); err != nil {
			fmt.Fprintf(m.out, "skipped: %v\n", err)
			continue
		}
		all = append(all, &rejoining{localMember: m})
	}
	if len(all) == 0 {
		return command.Usagef("no broker group of %s has a peer to restore it from", members[0].node)
	}
	if first := all[0]; first.self(first.look(ctx)) == nil && !first.config.Layout().HasForgotten(first.group.Name, first.node) {
		if err := renewNode(ctx, all); err != nil {
			return err
		}
	}

	var restored []memberResult
	var failures []error
	for _, r := range all {
		switch err := r.run(ctx); {
		case err == nil:
			restored = append(restored, memberResult{r.group.Name, r.node})
		case errors.Is(err, errHealthy):
			fmt.Fprintf(r.out, "%s %v of %s\n", r.node, errHealthy, r.group.Name)
		default:
			failures = append(failures, err)
		}
	}

	if len(failures) > 0 {
		return errors.Join(failures...)
	}
	if len(restored) == 0 {
		return command.Usagef("%s %w of all its broker groups; to replace its directories anyway, stop the node first", all[0].node, errHealthy)
	}
	return command.PrintJSON(cmd, rejoinResult{restored})
}

// rejoinResult is the JSON output of rejoinNode.
type rejoinResult struct {
	Members []memberResult `json:"members"`
}

// renewNode sets all directories of a stopped node aside, and returns when the node runs again. It moves none unless
// every broker group works without the node.
func renewNode(ctx context.Context, all []*rejoining) error {
	for _, r := range all {
		f, err := r.lookForLeader(ctx)
		r.before = f
		if err == nil {
			err = r.spared(ctx, newChanges(f, r.group.Name))
		}
		if err != nil {
			return fmt.Errorf("%w\nto restore only the members that need it, start %s first, or name one with --group", err, r.node)
		}
	}
	for _, r := range all {
		if err := r.vacate(); err != nil {
			return err
		}
	}
	if err := all[0].startNode(); err != nil {
		return err
	}
	_, err := all[0].await(ctx, "")
	return err
}
