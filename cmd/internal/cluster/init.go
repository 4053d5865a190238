package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/wait"
)

const initPause = 500 * time.Millisecond

type clusterInitCommand struct {
	admin   command.Admin
	allowed bool // the nodes have accepted a request for the first start
}

func newClusterInit(env command.Environment) *cobra.Command {
	o := &clusterInitCommand{}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create the cluster on empty nodes that wait for their first start",
		Long: `Empty nodes cannot tell a first start from the loss of all disks. With bootstrap = false, which
config init --folders writes, they therefore wait. This command tells them once that the cluster is new, and
returns when it is healthy.

It waits until all nodes run, and needs the admin token. It never changes a cluster that exists, so it can be
repeated. Do not run it after the loss of all disks: it may create an empty cluster. Restore a backup instead.`,
		Example: "  raftmq cluster init\n  raftmq cluster init -c cluster.hcl",
		Args:    command.Usage(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.admin.AddPorts(cmd, env)
	o.admin.AddChange(cmd)
	return command.WithJSON(cmd)
}

func (o *clusterInitCommand) run(cmd *cobra.Command) error {
	deadline := time.Now().Add(o.admin.Timeout) // checked between the steps, so that the last obstacle is a real one
	for {
		nodes, err := o.admin.Look(cmd)
		if err != nil {
			return err
		}
		obstacles := append(waitingReasons(nodes), nodes.Unhealthy()...)
		switch {
		case slices.ContainsFunc(nodes.Members, func(m console.NodeMember) bool { return m.Role != "waiting" }):
			if len(obstacles) == 0 && areRegistered(nodes) {
				return o.report(cmd, nodes)
			}
		case len(nodes.Silent) > 0:
			obstacles = append([]string{"the first start needs all nodes"}, nodes.Silent...)
		default:
			// A later refusal means that an earlier request has taken effect since the look.
			if err := allowFirstStart(cmd.Context(), nodes); err != nil && !o.allowed {
				return err
			}
			o.allowed = true
		}
		if time.Now().After(deadline) || !wait.Sleep(cmd.Context(), initPause) {
			problems := slices.Concat([]string{"the cluster is not healthy yet"}, obstacles, reasonsToWait(nodes))
			return command.Unhealthyf("%s", strings.Join(problems, "\n       "))
		}
	}
}

// waitingReasons returns what the empty members wait for, each reason once.
func waitingReasons(nodes *console.Nodes) (reasons []string) {
	for _, m := range nodes.Members {
		reason := fmt.Sprintf("%s waits: %s", command.Readable(m.Node), command.Readable(m.Waiting))
		if m.Role == "waiting" && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

// areRegistered reports whether every member serves, and every NameServer has it in its routes.
func areRegistered(nodes *console.Nodes) bool {
	return !slices.ContainsFunc(nodes.Members, func(m console.NodeMember) bool {
		return !m.Serving || console.Registrations(m) < len(m.NameServers)
	})
}

func reasonsToWait(nodes *console.Nodes) (reasons []string) {
	for _, m := range nodes.Members {
		if m.Waiting != "" {
			reasons = append(reasons, fmt.Sprintf("%s waits on %s: %s", m.Group, m.Node, m.Waiting))
		}
	}
	return reasons
}

func allowFirstStart(ctx context.Context, nodes *console.Nodes) error {
	asked := map[string]bool{}
	for _, m := range nodes.Members {
		if asked[m.Node] {
			continue
		}
		asked[m.Node] = true
		if err := console.AllowFirstStart(ctx, nodes.Client(m.Admin)); err != nil {
			return err
		}
	}
	return nil
}

func (o *clusterInitCommand) report(cmd *cobra.Command, nodes *console.Nodes) error {
	outcome := "the cluster exists already, and is healthy"
	if o.allowed {
		outcome = "created the cluster"
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s; broker groups: %s\n", outcome, command.Readable(strings.Join(nodes.Groups(), ", ")))
	return command.PrintJSON(cmd, struct {
		Created bool     `json:"created"`
		Groups  []string `json:"broker_groups"`
	}{o.allowed, nodes.Groups()})
}
