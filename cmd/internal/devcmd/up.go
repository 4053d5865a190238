package devcmd

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/devctl"
	"github.com/raftmq/raftmq/internal/shell"
)

type devUpCommand struct {
	flags                    devctl.Flags
	file                     string
	nodes, groups, portBase  int
	noSupervise, sharedNodes bool
	tier                     bool
	timeout                  time.Duration
}

func newDevUp(env command.Environment) *cobra.Command {
	o := &devUpCommand{}
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start a NameServer and broker groups in the background",
		Long: `Start a cluster on loopback in the background, and return when every leader is registered and can accept
messages. The first run writes a cluster file into the directory. Later runs start any stopped processes with
their existing data.

--shared-nodes runs the layout that raftmq config init creates for production: three broker groups on the same
three nodes, one leader on each, without follower aliases.

--tier archives messages in the subdirectory "tier", which stands in for a bucket. To show the effect soon, they
are archived after 10 seconds and may leave the members' logs after a minute.`,
		Example: `  raftmq dev up
  raftmq dev up --nodes 5 --dir /tmp/mq --port-base 30000
  raftmq dev up --groups 2
  raftmq dev up --shared-nodes
  raftmq dev up --tier
  raftmq dev up -c cluster.hcl`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.flags.Add(cmd, env)
	cmd.Flags().StringVarP(&o.file, "config", "c", "", "cluster `FILE` to run instead of a generated one; its addresses must belong to this machine")
	cmd.Flags().IntVar(&o.nodes, "nodes", 3, "`N` members per broker group: 1, 3, 5 or 7")
	cmd.Flags().IntVar(&o.groups, "groups", 1, "`K` broker groups, each with its own nodes unless --shared-nodes is given")
	cmd.Flags().BoolVar(&o.sharedNodes, "shared-nodes", false, "run all broker groups on the same nodes; --groups then defaults to 3")
	cmd.Flags().BoolVar(&o.tier, "tier", false, "archive messages in a directory, with continuous backup")
	cmd.Flags().IntVar(&o.portBase, "port-base", 0, "use ports `N` to N+99 instead of RocketMQ's default ports")
	cmd.Flags().BoolVar(&o.noSupervise, "no-supervise", false, "run brokers without the supervisor that restarts them after a crash")
	cmd.Flags().DurationVar(&o.timeout, "timeout", 30*time.Second, "maximum time to wait until the cluster is ready")
	return command.WithJSON(cmd)
}

func (o *devUpCommand) run(cmd *cobra.Command) error {
	d, err := o.prepare(cmd)
	if err != nil {
		return err
	}
	d.Environ = o.flags.Env.Environ
	for _, id := range d.IDs() {
		if d.Parent(id) != 0 || d.PID(id) != 0 {
			continue
		}
		if err := d.Start(id); err != nil {
			return err
		}
	}
	ctx, cancel := command.WithTimeout(cmd.Context(), o.timeout)
	defer cancel()
	s, err := d.WaitReady(ctx)
	if err != nil {
		return err
	}
	if err := printStatus(cmd, &command.Output{Format: "table"}, d, s); err != nil {
		return err
	}
	for _, n := range s.Nodes {
		if n.NonMember {
			devctl.AdviseRejoin(cmd, d, n.ID)
		}
		devctl.ReportFailure(cmd, d, n)
	}
	failed := d.FailedRegistrations(s)
	for _, address := range slices.Sorted(maps.Keys(failed)) {
		fmt.Fprintf(cmd.OutOrStdout(), "The brokers are not registered at the NameServer %s: %s\n%s lists it, but raftmq dev runs only %s\n", address, failed[address], d.ConfigFile, d.Namesrv())
	}
	fmt.Fprintln(cmd.OutOrStdout())
	if all := d.GRPC(); all != "" {
		fmt.Fprintf(cmd.OutOrStdout(), "The gRPC endpoints for RocketMQ 5 clients are %s\n", all)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "The console is at %s\n", d.Config.ConsoleURL(s.Nodes[0].ID))
	fmt.Fprintf(cmd.OutOrStdout(), "raftmq dev down stops it. For raftmq topic and any RocketMQ client:\nexport NAMESRV_ADDR=%s\n", shell.Quote(d.Namesrv()))
	command.NoteOtherCluster(cmd, o.flags.Env.Environ, d)
	return command.PrintJSON(cmd, s)
}

// prepare opens the cluster of the directory, or makes a new one.
func (o *devUpCommand) prepare(cmd *cobra.Command) (*dev.Cluster, error) {
	d, err := dev.Open(o.flags.Dir)
	if err == nil {
		return d, o.same(cmd, d)
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	if o.sharedNodes && o.file != "" {
		return nil, command.Usagef("--shared-nodes cannot be combined with -c: the cluster file has its own layout")
	}
	if o.tier && o.file != "" {
		return nil, command.Usagef("--tier cannot be combined with -c: add a tier block to the cluster file")
	}
	if o.sharedNodes && !cmd.Flags().Changed("groups") {
		o.groups = 3
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	others := "raftmq dev up --port-base 30000"
	if o.file == "" {
		c := dev.NewConfig(o.groups, o.nodes, o.portBase)
		if o.sharedNodes {
			c = dev.NewSharedConfig(o.groups, o.nodes, o.portBase)
		}
		if o.tier {
			dev.AddTier(&c)
		}
		if o.portBase == 0 {
			dev.AvoidTakenGRPCPort(&c)
		}
		d, err = dev.Plan(o.flags.Dir, c, !o.noSupervise)
	} else {
		d, err = dev.Adopt(o.flags.Dir, o.file, !o.noSupervise)
	}
	if err != nil {
		return nil, err
	}
	if o.file != "" {
		others = d.ConfigFile
	}
	if err := oneMachine(d); err != nil {
		return nil, err
	}
	// Nothing is written before the ports are known to be free: with others the same command may be given again.
	if err := d.PortsFree(others); err != nil {
		return nil, err
	}
	return d, d.Create()
}

// oneMachine refuses a cluster file for several machines, where every node has the same ports.
func oneMachine(d *dev.Cluster) error {
	taken := map[string]string{}
	for _, id := range d.IDs() {
		for _, a := range d.Addresses(id) {
			if other := taken[a]; other != "" {
				return command.Usagef("%s and %s would both listen on %s: %s is for several machines, and dev runs all nodes on this one\ngive each node different ports, or omit -c", other, id, a, d.ConfigFile)
			}
			taken[a] = id
		}
	}
	return nil
}

func (o *devUpCommand) check() error {
	switch {
	case o.nodes < 1 || o.nodes > 7 || o.nodes%2 == 0:
		return command.Usagef("--nodes %d: use 1, 3, 5 or 7; an even number tolerates no more failures than the odd number below it", o.nodes)
	case o.groups < 1 || o.groups*o.nodes > dev.NodesMax:
		return command.Usagef("--groups %d of %d nodes: there is room for %d nodes", o.groups, o.nodes, dev.NodesMax)
	case o.portBase != 0 && (o.portBase < 1024 || o.portBase > 65536-dev.PortSpan):
		return command.Usagef("--port-base %d: use 1024 to %d", o.portBase, 65536-dev.PortSpan)
	}
	return nil
}

// same refuses flags that would make another cluster than the one that is there.
func (o *devUpCommand) same(cmd *cobra.Command, d *dev.Cluster) error {
	var different []string
	changed := func(name string, same bool) {
		if cmd.Flags().Changed(name) && !same {
			different = append(different, "--"+name)
		}
	}
	first := d.Config.Brokers[0]
	changed("nodes", o.nodes == len(first.Peers))
	changed("groups", o.groups == len(d.Config.Brokers))
	changed("shared-nodes", cmd.Flags().Changed("groups") && o.groups == 1 || o.sharedNodes == (len(d.Config.Groups(first.Peers[0].ID)) > 1))
	changed("port-base", first.Peers[0].Client == dev.NewConfig(1, 1, o.portBase).Brokers[0].Peers[0].Client)
	if file, err := filepath.Abs(o.file); o.file != "" {
		changed("config", err == nil && file == d.ConfigFile)
	}
	changed("tier", o.tier == d.Config.Tier.Enabled())
	changed("no-supervise", o.noSupervise != d.Supervise)
	if len(different) > 0 {
		return command.Usagef("%s contains a cluster that does not match %s; remove it with raftmq dev down --wipe --dir %s, or use another --dir",
			d.Dir, strings.Join(different, " "), shell.Quote(o.flags.Dir))
	}
	return nil
}
