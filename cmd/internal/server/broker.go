package server

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/shell"
)

type brokerCommand struct {
	settings  command.Settings
	supervise bool
	pidFile   string
}

// NewBroker returns the command "raftmq broker".
func NewBroker(env command.Environment) *cobra.Command {
	o := &brokerCommand{settings: command.Settings{Env: env}}
	cmd := &cobra.Command{
		Use:   "broker -c FILE --node NODE",
		Short: "Run the broker of one node in a cluster file",
		Long: `Run a member of every broker group that lists this node as a peer. FILE may be a directory with cluster.hcl or
cluster.yaml.

SIGTERM transfers leadership and removes the node from the routes. Clients that still use its address are
served until they have all left, for at most the linger setting. A second SIGTERM ends this wait, and SIGINT
skips it. The broker then finishes the requests in progress and exits with code 0.

SIGHUP reloads the cluster file. The log level, retention, message and read limits, admin networks, secrets and
NameServers take effect at once; other changes are logged as needing a restart.

A member whose files are unsafe to use is quarantined. It logs the file, the position in it, and the command
that restores the member (raftmq raft rejoin). A member that fails for another reason is restarted. The node's
other members keep serving. When none is left, the broker exits, with code 4 if all are quarantined.`,
		Example: `  raftmq broker -c cluster.hcl --node n0
  raftmq broker -c cluster.yaml --node n0 -n "ns1:9876;ns2:9876" --supervise`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.settings.AddFile(cmd)
	o.settings.Add(cmd, "node", "node", "", "this machine's `NODE` in the cluster file")
	o.settings.Add(cmd, "namesrv.addrs", "namesrv", "n", "NameServer `ADDRESSES`, separated by ;")
	o.settings.Add(cmd, "join", "join", "", "Raft `ADDRESSES` that raftmq node add has printed, for a node that is not in the cluster file and may start while the cluster is down")
	o.settings.Add(cmd, "data_dir", "data", "", "data `DIRECTORY`, with one subdirectory per node")
	o.settings.Add(cmd, "log.level", "log-level", "", "log `LEVEL`")
	command.CompleteFlag(cmd, "log-level", command.LogLevels...)
	cmd.Flags().BoolVar(&o.supervise, "supervise", false, "run under a parent process that keeps the client ports open and restarts the broker after a crash")
	cmd.Flags().StringVar(&o.pidFile, "pid-file", "", "write the ID of the serving process to `FILE`")
	return cmd
}

func (o *brokerCommand) run(cmd *cobra.Command) error {
	if o.settings.File == "" {
		return command.Usagef("no cluster file; specify one with -c (raftmq config init FILE creates one), or try raftmq server, which needs none")
	}
	load := func() (*config.Loaded, error) { return o.settings.Load(cmd, nil) }
	c, unlisted := load()
	if o.settings.AnyNode = true; unlisted != nil {
		var err error
		if c, err = load(); err != nil {
			return unlisted
		}
	}
	self, err := node(c)
	if err != nil {
		return err
	}
	if err := c.OneDataDir(); err != nil {
		return err
	}
	run := process.Options{Env: o.settings.Env, Config: c, Load: load, PidFile: o.pidFile, Unlisted: unlisted, File: o.settings.File}
	if o.supervise {
		return process.SuperviseBroker(cmd.Context(), run, self)
	}
	return process.RunBroker(cmd.Context(), run, self, o.rejoin(self))
}

// rejoin is the command that brings a damaged member of this node back.
func (o *brokerCommand) rejoin(self string) string {
	return "raftmq raft rejoin -c " + shell.Quote(o.settings.File) + " --node " + self + command.DataFlag(*o.settings.Flags["data_dir"])
}

// node returns the node that this process is: the configured one, or the only one of the file.
func node(c *config.Loaded) (string, error) {
	nodes := c.Nodes()
	switch {
	case c.Node != "":
		return c.Node, nil
	case len(nodes) == 1:
		return nodes[0], nil
	case len(nodes) == 0:
		return "", command.Usagef("no broker group is configured; specify a cluster file with -c (raftmq config init FILE creates one)")
	}
	return "", command.Usagef("no node specified; add --node %s, or set RAFTMQ_NODE", strings.Join(nodes, "|"))
}
