package server

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/resolve"
)

type namesrvCommand struct {
	settings command.Settings
	pidFile  string
}

// NewNamesrv returns the command "raftmq namesrv".
func NewNamesrv(env command.Environment) *cobra.Command {
	o := &namesrvCommand{settings: command.Settings{Env: env}}
	cmd := &cobra.Command{
		Use:   "namesrv",
		Short: "Run a NameServer",
		Long: `Run a NameServer. It keeps broker registrations in memory. You can run any number of NameServers; they do not
communicate with each other.`,
		Example: `  raftmq namesrv -c cluster.hcl
  raftmq namesrv --listen :9876`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.settings.AddFile(cmd)
	o.settings.Add(cmd, "namesrv.listen", "listen", "", "`ADDRESS` to listen on, e.g. :9876")
	o.settings.Add(cmd, "namesrv.admin_listen", "admin", "", "`ADDRESS` of the admin port")
	o.settings.Add(cmd, "log.level", "log-level", "", "log `LEVEL`")
	command.CompleteFlag(cmd, "log-level", command.LogLevels...)
	cmd.Flags().StringVar(&o.pidFile, "pid-file", "", "write the ID of the serving process to `FILE`")
	return cmd
}

func (o *namesrvCommand) run(cmd *cobra.Command) error {
	load := func() (*config.Loaded, error) {
		c, err := o.settings.Load(cmd, nil)
		if err == nil {
			c.UseListedNamesrvPort(isThisMachine)
		}
		return c, err
	}
	c, err := load()
	if err != nil {
		return err
	}
	return process.RunNameServer(cmd.Context(), process.Options{Env: o.settings.Env, Config: c, Load: load, PidFile: o.pidFile})
}

// isThisMachine reports whether host is, or resolves to, an address of this machine.
func isThisMachine(host string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return resolve.IsThisMachine(ctx, host)
}
