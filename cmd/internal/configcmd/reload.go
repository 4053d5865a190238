package configcmd

import (
	"errors"
	"os"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/config"
)

// reloaded is the JSON output of config reload.
type reloaded struct {
	Restart []string `json:"restart"` // the changed keys that need a restart
}

func newConfigReload(env command.Environment) *cobra.Command {
	return command.WithJSON(&cobra.Command{
		Use:   "reload DIRECTORY",
		Short: "Reload the process of a systemd unit or container, and fail if it refuses the cluster file",
		Long: `The systemd units run this for systemctl reload. It reaches the process through the unit's RuntimeDirectory. If
that has no socket, it validates the cluster file in DIRECTORY, and sends SIGHUP to $MAINPID. In a container,
run it with docker exec.`,
		Example: "  raftmq config reload /etc/raftmq",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			restart, err := process.Reload(env.Environ)
			if pid, _ := strconv.Atoi(invocation.EnvValue(env.Environ, "MAINPID")); pid > 1 && errors.Is(err, process.ErrNoReloadSocket) {
				err = hangUp(env, config.FindFile(args[0]), pid)
			}
			if err != nil {
				return err
			}
			return command.PrintJSON(cmd, reloaded{restart})
		},
	})
}

func hangUp(env command.Environment, file string, pid int) error {
	if _, err := config.Load(config.Source{File: file, Env: env.Environ, AnyNode: true}); err != nil && exists(file) { // else ExecStart names another
		return err
	}
	running, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return running.Signal(syscall.SIGHUP)
}
