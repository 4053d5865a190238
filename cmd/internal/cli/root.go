package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/access"
	"github.com/raftmq/raftmq/cmd/internal/backup"
	"github.com/raftmq/raftmq/cmd/internal/benchcmd"
	"github.com/raftmq/raftmq/cmd/internal/cluster"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/configcmd"
	"github.com/raftmq/raftmq/cmd/internal/contextcmd"
	"github.com/raftmq/raftmq/cmd/internal/debug"
	"github.com/raftmq/raftmq/cmd/internal/declare"
	"github.com/raftmq/raftmq/cmd/internal/devcmd"
	"github.com/raftmq/raftmq/cmd/internal/dlq"
	"github.com/raftmq/raftmq/cmd/internal/doctor"
	"github.com/raftmq/raftmq/cmd/internal/events"
	"github.com/raftmq/raftmq/cmd/internal/group"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/light"
	"github.com/raftmq/raftmq/cmd/internal/messagecmd"
	"github.com/raftmq/raftmq/cmd/internal/migrate"
	"github.com/raftmq/raftmq/cmd/internal/nodes"
	"github.com/raftmq/raftmq/cmd/internal/quota"
	"github.com/raftmq/raftmq/cmd/internal/raft"
	"github.com/raftmq/raftmq/cmd/internal/server"
	"github.com/raftmq/raftmq/cmd/internal/tiercmd"
	"github.com/raftmq/raftmq/cmd/internal/topic"
	"github.com/raftmq/raftmq/cmd/internal/upgrade"
)

// Run executes the command that the arguments name and prints its error, if any, before returning it.
func Run(ctx context.Context, env command.Environment) error {
	if script := server.NewScript(env); script != nil {
		return command.Execute(ctx, script, env)
	}
	args, err := arguments(env.Args)
	if err == nil {
		args, err = benchcmd.RocketMQOptions(args)
	}
	env.Args = append([]string{"raftmq"}, args...) // by whatever name it was called
	root := newRoot(env)
	if err != nil {
		command.Report(env.Stderr, root, err)
		return err
	}
	return command.Execute(ctx, root, env)
}

func newRoot(env command.Environment) *cobra.Command {
	root := &cobra.Command{
		Use:     "raftmq",
		Version: invocation.Version(),
		Short:   "A message broker for RocketMQ clients that replicates each broker group with Raft",
		Example: `  raftmq server                          # NameServer and broker in one process, to try raftmq
  raftmq dev up                          # three brokers and a NameServer on this machine
  raftmq broker -c cluster.hcl --node n0 # one node of a production cluster`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetVersionTemplate("raftmq {{.Version}}\n")
	root.AddGroup(&cobra.Group{ID: "run", Title: "Processes:"}, &cobra.Group{ID: "use", Title: "Topics and messages:"}, &cobra.Group{ID: "operate", Title: "Operation:"})
	for _, c := range []struct {
		group   string
		command *cobra.Command
	}{
		{"run", server.New(env)}, {"run", server.NewNamesrv(env)}, {"run", server.NewBroker(env)}, {"run", server.NewProxy(env)}, {"run", devcmd.New(env)},
		{"run", server.NewHealthcheck(env)},
		{"use", topic.New(env)}, {"use", newMQAdmin(env)},
		{"use", group.New(env)},
		{"use", dlq.New(env)},
		{"use", messagecmd.New(env)},
		{"use", light.New(env, topic.NewLightConsume(env))},
		{"use", benchcmd.New(env)},
		{"operate", access.NewUser(env)}, {"operate", access.NewACL(env)},
		{"operate", quota.New(env)},
		{"operate", declare.NewApply(env)}, {"operate", declare.NewExport(env)},
		{"operate", contextcmd.New(env)},
		{"operate", doctor.New(env)},
		{"operate", with(upgrade.NewNode(env), nodes.NodeCommands(env))},
		{"operate", upgrade.New(env)},
		{"operate", backup.New(env)},
		{"operate", tiercmd.New(env)},
		{"operate", newGenerate(env)},
		{"operate", migrate.New(env)},
		{"operate", with(cluster.New(env), append(nodes.ClusterCommands(env, upgrade.CheckRollout), backup.NewPromote(env), upgrade.NewCheckRollout(env)))},
		{"operate", events.New(env)}, {"operate", raft.New(env)}, {"operate", configcmd.New(env)}, {"operate", debug.New(env)}, {"", newVersion()},
	} {
		c.command.GroupID = c.group
		root.AddCommand(c.command)
	}
	return root
}

// with adds the commands of another package to a family.
func with(family *cobra.Command, commands []*cobra.Command) *cobra.Command {
	family.AddCommand(commands...)
	return family
}
