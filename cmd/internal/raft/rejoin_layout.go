package raft

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
)

// removedMembers returns the members that the cluster file gives the node, and that raft remove-peer has taken out.
// group may be "".
func (r *localMember) removedMembers(group string) (all []*localMember) {
	for _, g := range (&config.Loaded{Config: *r.config}).WithLayout(nil).Groups(r.node) {
		if (group == "" || group == g.Name) && r.config.Layout().HasForgotten(g.Name, r.node) {
			m := *r
			m.group = g
			all = append(all, &m)
		}
	}
	return all
}

// readmit brings back a member that was removed. Its node runs it only once the cluster wants it again.
func (r *rejoining) readmit(ctx context.Context, changes *memberChanges) error {
	if !r.answers(ctx) {
		if err := r.vacate(); err != nil {
			return err
		}
		if err := r.startNode(); err != nil {
			return err
		}
	}
	for {
		err := changes.add(ctx, r.out, r.asVoter(), r.limits)
		if err == nil {
			break
		}
		if !r.isWanted(ctx, changes) || r.answers(ctx) {
			return fmt.Errorf("%s was not added: %w\nrun the command again to resume", r.node, err)
		}
		if _, err := r.await(ctx, ""); err != nil {
			return err
		}
	}
	self, err := r.await(ctx, "")
	if err == nil {
		r.printRejoined(self, nil)
	}
	return err
}

// answers reports whether the node's admin port does.
func (r *rejoining) answers(ctx context.Context) bool {
	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	_, err := r.credentials.Client(r.config.DialAdmin(r.node)).Process(ctx)
	return err == nil
}

// isWanted reports whether the leader's layout has taken the member back.
func (r *rejoining) isWanted(ctx context.Context, changes *memberChanges) bool {
	leader, err := changes.leader(ctx)
	if err != nil {
		return false
	}
	l, err := console.Layout(ctx, r.credentials.Client(leader.Admin))
	return err == nil && !l.HasForgotten(r.group.Name, r.node)
}

// wasRepaired reports whether the cluster has just added the running instance by itself, ahead of this command.
func (r *rejoining) wasRepaired(ctx context.Context, f *console.Nodes, self *console.NodeMember) bool {
	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	since := slices.MaxFunc([]time.Time{self.Started, time.Now().Add(-rejoinTimeout)}, time.Time.Compare)
	query := console.EventQuery{From: since, Kinds: []string{"member_added", "change"}}
	events, _ := f.Client(f.Leader(r.group.Name).Admin).Events(ctx, r.group.Name, query) // without them it counts as healthy
	for _, e := range events {                                                           // the newest first
		if e.Fields["request"] == "ADD_MEMBER" && e.Fields["with"] == "member="+r.node {
			return false
		} else if e.Fields["member"] == r.node {
			return true
		}
	}
	return false
}
