package raft

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// survivor is a stopped member whose directory raft recover has locked.
type survivor struct {
	*localMember
	*raftlog.Survivor
}

func openSurvivor(cmd *cobra.Command, m *localMember) (*survivor, error) {
	dir := m.config.MemberDir(m.node, m.group.Name)
	if err := command.CheckOwner(cmd, dir); err != nil {
		return nil, err
	}
	s, err := raftlog.OpenSurvivor(raftlog.Options{FS: vfs.OS(), Dir: dir, Group: m.group.Name, Name: m.node})
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return nil, fmt.Errorf("%w\nstop the node first; nothing was changed\nin a pod, raftmq node stop does that", err)
	case errors.Is(err, fs.ErrNotExist):
		return nil, command.Usagef("%s has no directory %s: there is nothing to recover from", m.node, dir)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", m.group.Name, err)
	}
	return &survivor{m, s}, nil
}

func (s *survivor) voters() (names []string) {
	for _, v := range s.Voters {
		names = append(names, v.Name())
	}
	return names
}

// lostVoters returns the other voters that are not running with their data. If the operator has named the lost nodes,
// other stopped ones count as alive.
func (s *survivor) lostVoters(f *console.Nodes, named []string) []string {
	running, empty := s.answering(f)
	return slices.Sorted(slices.Values(slices.DeleteFunc(s.voters(), func(node string) bool {
		countsAsAlive := len(named) > 0 && !slices.Contains(slices.Concat(named, empty), node)
		return node == s.node || slices.Contains(running, node) || countsAsAlive
	})))
}

// hasMajority reports whether the broker group can elect a leader once this member runs again.
func (s *survivor) hasMajority(f *console.Nodes, named []string) bool {
	return 2*len(s.lostVoters(f, named)) < len(s.Voters)
}

// answering returns the nodes whose members of the broker group answer: those that may have data, and those that wait
// with an empty directory.
func (r *localMember) answering(f *console.Nodes) (running, empty []string) {
	for _, m := range f.Members {
		switch {
		case m.Group != r.group.Name:
		case m.Role == "waiting" && !m.Recovered && m.LastIndex == 0 && m.Node != r.node:
			empty = append(empty, m.Node)
		default:
			running = append(running, m.Node)
		}
	}
	return slices.Compact(running), empty
}

func (s *survivor) describe() {
	fmt.Fprintf(s.out, `%s was a member of %s with the voters %s.
Its last entry is %d of term %d, written %s. Messages that were acknowledged after this entry will be lost.
`, s.ID, s.group.Name, command.OrDash(strings.Join(s.voters(), ", ")), s.LastIndex, s.LastTerm, s.LastAppended.UTC().Format(time.RFC3339))
	if s.Successor != "" {
		fmt.Fprintf(s.out, "That includes all that %s has stored since it was %s.\n", s.group.Name, identity.ParseLineage(s.Successor).Describe())
	}
}
