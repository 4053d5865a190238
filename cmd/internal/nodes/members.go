package nodes

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

func newMembers(env command.Environment) *cobra.Command {
	f, wanted := &flags{}, &layout.MemberCount{}
	cmd := &cobra.Command{
		Use:   "members [COUNT]",
		Short: "Show or set the number of members of the broker groups",
		Long: `Give the broker groups 1, 3, 5 or 7 voting members, and wait until that is done. New members go to the emptiest
nodes, in different zones. Members that are down are removed first, and a removed member's data is deleted.

Without COUNT, show the wanted members of each broker group, and those that are missing.`,
		Example: "  raftmq cluster members -c cluster.hcl\n  raftmq cluster members 5 --groups RaftNode00 -c cluster.hcl",
		Args:    command.Usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			var change layout.Command
			if len(args) > 0 {
				if !slices.Contains([]string{"1", "3", "5", "7"}, args[0]) {
					return command.Usagef("COUNT must be 1, 3, 5 or 7, not %q", args[0])
				}
				wanted.Count, _ = strconv.Atoi(args[0])
				change.Members = wanted
			}
			return f.run(cmd, change, func(s *session, status *layout.Status) error { return s.showMembers(status, wanted) })
		},
	}
	cmd.Flags().StringSliceVar(&wanted.Groups, "groups", nil, "only these broker `GROUPS` (default: all)")
	return f.addMoving(cmd, env)
}

// showMembers waits for the wanted number of members, if there is one, and prints the broker groups.
func (s *session) showMembers(status *layout.Status, wanted *layout.MemberCount) error {
	if len(status.Groups) == 0 {
		return fmt.Errorf("this command needs a catalog at feature level %d (release 0.8); see: raftmq cluster status", layout.ReconcileLevel)
	}
	for _, name := range wanted.Groups {
		if !slices.ContainsFunc(status.Groups, func(g layout.GroupStatus) bool { return g.Name == name }) {
			return fmt.Errorf("the cluster has no broker group %q", name)
		}
	}

	isChosen := func(group string) bool { return len(wanted.Groups) == 0 || slices.Contains(wanted.Groups, group) }
	if wanted.Count > 0 {
		s.concerns = func(m layout.MoveStatus) bool {
			return isChosen(m.Group) && (m.Kind == layout.Add || m.Kind == layout.Remove)
		}
		if err := s.follow(status); err != nil || s.dryRun || s.noWait {
			return err
		}
	}
	status.Groups = slices.DeleteFunc(status.Groups, func(g layout.GroupStatus) bool { return !isChosen(g.Name) })
	if wanted.Count == 0 {
		printGroups(s.cmd.OutOrStdout(), status.Groups)
		return nil
	}

	for _, g := range status.Groups {
		if len(g.Wanted) != wanted.Count {
			return fmt.Errorf("broker group %s has %d members: it has no leader, or the change was cancelled", g.Name, len(g.Wanted))
		}
	}
	printNodes(s.cmd.OutOrStdout(), status.Nodes)
	return nil
}

func printGroups(w io.Writer, groups []layout.GroupStatus) {
	rows := [][]string{{"GROUP", "COUNT", "NODES", "MISSING", "NOTE"}}
	for _, g := range groups {
		note := "-"
		if g.Lost {
			note = "no majority"
		}
		rows = append(rows, []string{g.Name, strconv.Itoa(len(g.Wanted)), strings.Join(g.Wanted, ","), command.OrDash(strings.Join(g.Missing, ",")), note})
	}
	command.Table(w, rows)
}
