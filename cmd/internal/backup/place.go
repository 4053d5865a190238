package backup

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/shell"
)

// Only the first node of a broker group reads a restored directory. After moves, the layout says which node that is.

// localNodes returns the nodes that read this machine's data directory, or nil if nothing tells.
func (o *restoreCommand) localNodes(c *config.Config) (nodes []string) {
	switch {
	case o.node != "":
		return []string{o.node}
	case devClusterOf(o.settings.File, c.DataDir) != nil:
		return c.Nodes()
	}
	entries, _ := os.ReadDir(c.DataDir) // there may be none yet
	for _, e := range entries {
		if _, err := os.Stat(filepath.Join(c.NodeDir(e.Name()), layout.FileName)); err == nil && c.Layout() != nil && c.Layout().Node(e.Name()) != nil {
			nodes = append(nodes, e.Name())
		}
	}
	return nodes
}

// checkMachine returns nil if all broker groups have their first nodes on this machine. sources has, for each, the
// arguments that restore it.
func (o *restoreCommand) checkMachine(c *config.Config, groups []*config.Broker, sources []string) error {
	local := o.localNodes(c)
	here := true
	byNode := map[string]string{}
	for i, g := range groups {
		first := g.Peers[0].ID
		isLocal := slices.Contains(local, first) || (local == nil && firstHost(g) == firstHost(groups[0]))
		here = here && isLocal
		if byNode[first] == "" {
			byNode[first] = fmt.Sprintf("\non the machine of %s (%s): raftmq backup restore -c %s%s --node %[1]s",
				first, firstHost(g), shell.Quote(o.settings.File), o.flags())
		}
		byNode[first] += " " + sources[i]
	}
	if here {
		return nil
	}
	return command.Usagef("a broker group must be restored on its first node. Nothing was changed; before you start any node, run%s",
		strings.Join(slices.Sorted(maps.Values(byNode)), ""))
}

// flags returns those that the command needs again on another machine.
func (o *restoreCommand) flags() string {
	text := command.DataFlag(o.data)
	for _, flag := range []struct {
		given bool
		text  string
	}{
		{o.group != "", "group " + o.group}, {o.bucket.archive != "", "archive " + o.bucket.archive}, {o.takeOver, "take-over"},
		{o.keepOffsets, "keep-offsets"}, {o.bucket.readOnly, "read-only"}, {o.bucket.SkipDamaged, "skip-damaged"},
		{o.bucket.Cluster != "", "cluster-id " + o.bucket.Cluster}, {len(o.bucket.Without) > 0, "without " + strings.Join(o.bucket.Without, ",")},
		{!o.bucket.At.IsZero(), "at " + o.bucket.At.Format(time.RFC3339Nano)},
	} {
		if flag.given {
			text += " --" + flag.text
		}
	}
	return text
}

func firstHost(g *config.Broker) string {
	host, _, _ := config.SplitAddress(g.Peers[0].Raft) // validated
	return host
}

// checkMoved covers a take-over on a machine that has lost its layout. If another node still has the layout, that
// overrules the cluster file at the next start. It refuses if the file evidently predates a move, and otherwise warns.
func (o *restoreCommand) checkMoved(cmd *cobra.Command, c *config.Config, g *config.Broker, from original) error {
	first := g.Peers[0].ID
	if _, stayed := from.members[first]; stayed || len(from.members) == 0 || c.Layout() != nil || g.Name != from.name {
		return nil
	}
	nodes := command.Readable(strings.Join(slices.Sorted(maps.Keys(from.members)), ", "))
	text := fmt.Sprintf("%s ran on %s, and not on %s. If those nodes still have their directories, restore it there", g.Name, nodes, first)
	if !o.takeOver && !o.bucket.on && slices.ContainsFunc(g.Peers, func(p config.Peer) bool { return from.members[p.ID] == p.Raft }) {
		return command.Usagef("%s. Nothing was changed\nif all nodes start with empty data directories, add %s; %s", text,
			remedy.ReplaceOriginal.Step, remedy.ReplaceOriginal.Loss)
	}
	fmt.Fprintln(cmd.ErrOrStderr(), text)
	return nil
}
