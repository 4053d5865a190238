package devctl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/wait"
)

// CheckID returns a usage error unless id names a node or the NameServer of the cluster.
func CheckID(d *dev.Cluster, id string) error {
	if !slices.Contains(d.IDs(), id) {
		return command.Usagef("unknown node %q; available: %v", id, d.IDs())
	}
	return nil
}

// Resolve turns leader, follower or an id into the id of a node. An election may be under way, so it looks for a few
// seconds.
func Resolve(ctx context.Context, d *dev.Cluster, what, group string) (string, error) {
	find := map[string]func(dev.Status, string) *dev.Node{"leader": d.Leader, "follower": d.Follower}[what]
	if find == nil {
		return what, CheckID(d, what)
	}
	if group != "" && !strings.Contains(" "+strings.Join(d.GroupNames(), " ")+" ", " "+group+" ") {
		return "", command.Usagef("unknown broker group %q; available: %v", group, d.GroupNames())
	}
	ctx, cancel := command.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var n *dev.Node
	if err := wait.Until(ctx, func() bool { n = find(d.Status(ctx), group); return n != nil }); err != nil {
		return "", command.Unhealthyf("no %s found; see: raftmq dev status --dir %s", what, shell.Quote(d.Dir))
	}
	return n.ID, nil
}

// Kill sends sig to a node and prints the result.
func Kill(cmd *cobra.Command, d *dev.Cluster, id string, sig syscall.Signal) error {
	pid, err := d.Kill(cmd.Context(), id, sig)
	if err != nil {
		return err
	}
	done := map[syscall.Signal]string{syscall.SIGKILL: "killed", syscall.SIGTERM: "stopped gracefully",
		syscall.SIGINT: "stopped gracefully", osproc.Freeze: "frozen", osproc.Resume: "resumed"}[sig]
	fmt.Fprintf(cmd.OutOrStdout(), "%s %s (pid %d)\n", id, done, pid)
	return nil
}

// Crash kills the broker process under the node's supervisor and prints its pid.
func Crash(cmd *cobra.Command, d *dev.Cluster, id string) error {
	pid, err := d.Crash(cmd.Context(), id)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s crashed (pid %d)\n", id, pid)
	return nil
}

// Start starts a node unless it is running, waits until it has recovered, and prints its pid.
func Start(ctx context.Context, cmd *cobra.Command, d *dev.Cluster, id string) error {
	if pid := d.Parent(id); pid != 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "%s is already running (pid %d)\n", id, pid)
		return nil
	}
	if err := d.StartRecovered(ctx, id); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s started (pid %d)\n", id, d.PID(id))
	for _, n := range d.Status(ctx).Nodes {
		if n.ID == id && n.Role == "waiting" {
			AdviseRejoin(cmd, d, id)
		} else if n.ID == id {
			ReportFailure(cmd, d, n)
		}
	}
	return nil
}

// AdviseRejoin prints the command that restores a node which is no longer a member of its broker group.
func AdviseRejoin(cmd *cobra.Command, d *dev.Cluster, id string) {
	fmt.Fprintf(cmd.OutOrStdout(), "%s is not a member of its broker group; the cluster repairs an empty member by itself, or bring it back with: raftmq raft rejoin %s --dir %s\n",
		id, id, shell.Quote(d.Dir))
}

// ReportFailure prints why a member has stopped while its node runs. It prints nothing for other members.
func ReportFailure(cmd *cobra.Command, d *dev.Cluster, n dev.Node) {
	if why := n.Failure(); why != "" {
		fmt.Fprintf(cmd.OutOrStdout(), "%s of %s has stopped: %s\nif its data is damaged, bring it back with: raftmq raft rejoin %[1]s --dir %[4]s\n",
			n.ID, n.Group, why, shell.Quote(d.Dir))
	}
}
