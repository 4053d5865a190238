package configcmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/config"
)

func newConfigReload(env command.Environment) *cobra.Command {
	return command.WithJSON(&cobra.Command{
		Use:   "reload DIRECTORY",
		Short: "Reload the process of a systemd unit or container, and fail if it refuses the cluster file",
		Long: `The systemd units run this for systemctl reload. It reaches the process through the unit's RuntimeDirectory. If
that has no socket, it validates the cluster file in DIRECTORY, and sends SIGHUP to $MAINPID. In a container,
run it with docker exec. It prints the keys that have changed, and those that need a restart.`,
		Example: "  raftmq config reload /etc/raftmq",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := process.Reload(env.Environ)
			if pid, _ := strconv.Atoi(invocation.EnvValue(env.Environ, "MAINPID")); pid > 1 && errors.Is(err, process.ErrNoReloadSocket) {
				err = hangUp(env, config.FindFile(args[0]), pid)
			}
			if err != nil {
				return err
			}

			printReloaded(cmd.OutOrStdout(), result)
			return command.PrintJSON(cmd, result)
		},
	})
}

func printReloaded(out io.Writer, r process.Reloaded) {
	switch {
	case r.Changed == nil:
		fmt.Fprintln(out, "the process was told to reload; its log says what has changed")
	case len(r.Changed) == 0:
		fmt.Fprintln(out, "reloaded; no setting has changed (a replaced certificate applies by itself)")
	default:
		fmt.Fprintln(out, "reloaded; changed:", strings.Join(r.Changed, ", "))
	}

	if len(r.Restart) > 0 {
		fmt.Fprintln(out, "these need a restart, if this process uses them:", strings.Join(r.Restart, ", "))
	}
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
