package upgrade

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/console"
)

// NewNode makes the commands about one node.
func NewNode(env command.Environment) *cobra.Command {
	return command.Group("node", "List, add, remove and drain nodes", "  raftmq node drain n1 -c cluster.hcl", newDrain(env), newStop(env), newStart(env))
}

type drainCommand struct {
	admin   command.Admin
	output  command.Output
	timeout time.Duration
	undo    bool
}

// drainView is the output of node drain -o json.
type drainView struct {
	Node  string `json:"node"`
	Admin string `json:"admin"`
	console.Drain
}

func newDrain(env command.Environment) *cobra.Command {
	o := &drainCommand{}
	cmd := &cobra.Command{
		Use:   "drain [NODE]",
		Short: "Move clients off a node so that it can be stopped without failed requests",
		Long: `Transfer the node's leaderships to other members, prevent it from leading again, and remove it from the
routes. The node remains a follower and serves clients that still use its address. The command returns when
those clients have refreshed their routes or disconnected; the node can then be stopped.

The exit code is 3 if this takes longer than --timeout, or if a broker group would lose its majority without
this node and the nodes that are already drained.

A drain lasts until --undo or until the process exits.`,
		Example: "  raftmq node drain n1 -c cluster.hcl\n  raftmq node drain n1 --undo --dir ./raftmq-dev\n  raftmq node drain --admin 127.0.0.1:8082 -o json",
		Args:    command.Usage(cobra.MaximumNArgs(1)),
		RunE:    func(cmd *cobra.Command, args []string) error { return o.run(cmd, strings.Join(args, "")) },
	}
	o.admin.AddPorts(cmd, env)
	o.admin.NeedToken()
	o.output.Add(cmd)
	cmd.ValidArgsFunction = o.admin.CompleteNodes()
	cmd.Flags().DurationVar(&o.timeout, "timeout", 2*time.Minute, "maximum time to wait until the node can be stopped")
	cmd.Flags().BoolVar(&o.undo, "undo", false, "return the node to service")
	return cmd
}

func (o *drainCommand) run(cmd *cobra.Command, name string) error {
	if err := o.output.Check(); err != nil {
		return err
	}
	c, err := o.admin.Look(cmd)
	if err != nil {
		return err
	}
	n, err := o.node(cmd.Context(), c, name)
	if err != nil {
		return err
	}

	ctx, cancel := invocation.WithSignals(cmd.Context())
	defer cancel()
	ctx, stop := command.WithTimeout(ctx, o.timeout)
	defer stop()

	var d console.Drain
	said := n.name + " is back in service"
	if o.undo {
		d, err = c.Client(n.admin).Undrain(ctx)
	} else {
		look := func() *console.Nodes {
			if now, err := o.admin.Look(cmd); err == nil {
				return now
			}
			return c
		}
		d, err = drain(ctx, c, n, look, func(s string) { fmt.Fprintln(cmd.ErrOrStderr(), s) })
		said = n.name + " can be stopped; raftmq node drain " + n.name + " --undo returns it to service"
	}
	if err != nil {
		if !d.Since.IsZero() {
			err = fmt.Errorf("%w\nthe node stays drained; --undo returns it to service", err)
		}
		return err
	}
	return o.output.Print(cmd, drainView{n.name, n.admin, d}, func() { fmt.Fprintln(cmd.OutOrStdout(), said) })
}

// node is the one that is named, or the only one at the port of --admin.
func (o *drainCommand) node(ctx context.Context, c *console.Nodes, name string) (*node, error) {
	all := nodesOf(c)
	if name != "" && named(all, name) == nil {
		all = allNodes(ctx, c, emptyNodes(ctx, &o.admin, c))
	}
	if name == "" && len(o.admin.Addresses) == 1 {
		for _, m := range c.Members {
			if m.Admin == o.admin.Addresses[0] {
				name = m.Node
			}
		}
	}
	var names []string
	for _, n := range all {
		names = append(names, n.name)
	}
	n := named(all, name)
	switch {
	case name == "":
		return nil, command.Usagef("no node specified; available: %s", strings.Join(names, ", "))
	case n == nil:
		return nil, command.Usagef("unknown node %q; available: %s", name, strings.Join(names, ", "))
	case !n.answers() && n.admin == "":
		return nil, fmt.Errorf("the admin port of %s is on the loopback interface of its machine: run the command there, or set admin listen and token_file in the cluster file", name)
	case !n.answers():
		return nil, command.Unhealthyf("%s does not answer at %s", name, n.admin)
	}
	return n, nil
}
