package upgrade

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/pod"
)

func newStop(env command.Environment) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stop -c FILE",
		Short: "Stop the broker of this pod, and keep the pod running",
		Long: `Stop the broker in a pod of the Helm chart, as systemctl stop does on a machine. Commands that need a stopped
node, such as raft recover and backup restore, then work in that pod. The command returns when the broker has
ended. It does not check that the other nodes are a majority; raftmq node drain does.

The broker stays stopped until raftmq node start, even if the pod is replaced.`,
		Example: "  raftmq node stop -c /etc/raftmq/cluster.yaml",
	}
	timeout := cmd.Flags().Duration("timeout", 3*time.Minute, "maximum time to wait until the broker has ended")
	return withSwitch(cmd, env, func(ctx context.Context, s *pod.Switch) (string, error) {
		ctx, cancel := command.WithTimeout(ctx, *timeout)
		defer cancel()
		return "stopped", s.Stop(ctx)
	})
}

func newStart(env command.Environment) *cobra.Command {
	return withSwitch(&cobra.Command{
		Use:   "start -c FILE",
		Short: "Start the stopped broker of this pod",
		Long: `Start the broker in a pod of the Helm chart after raftmq node stop, or after all its members were quarantined.
The command does not wait until the broker is ready.`,
		Example: "  raftmq node start -c /etc/raftmq/cluster.yaml",
	}, env, func(_ context.Context, s *pod.Switch) (string, error) {
		state := "not stopped"
		if s.IsOff() {
			state = "starting"
		}
		return state, s.Start()
	})
}

// switchView is the JSON output of node stop and node start.
type switchView struct {
	Node  string `json:"node"`
	State string `json:"state"`
}

// withSwitch makes cmd call turn for this pod's node, and print the state that it returns.
func withSwitch(cmd *cobra.Command, env command.Environment, turn func(context.Context, *pod.Switch) (string, error)) *cobra.Command {
	settings := command.Settings{Env: env, AnyNode: true}
	settings.AddFile(cmd)
	settings.Add(cmd, "node", "node", "", "this pod's `NODE` (default: RAFTMQ_NODE)")
	settings.Add(cmd, "data_dir", "data", "", "data `DIRECTORY`, if the node is started with --data")
	cmd.Args = command.Usage(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if settings.File == "" {
			return command.Usagef("give the node's cluster file with -c FILE, which is /etc/raftmq/cluster.yaml in the Helm chart")
		}
		c, err := settings.Load(cmd, nil)
		if err != nil {
			return err
		}
		if c.Node == "" {
			return command.Usagef("no node specified; run the command in the node's pod, or add --node")
		}
		ctx, cancel := invocation.WithSignals(cmd.Context())
		defer cancel()
		state, err := turn(ctx, pod.SwitchOf(c.NodeDir(c.Node)))
		if err != nil {
			return fmt.Errorf("%s: %w", c.Node, err)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s is %s\n", c.Node, state)
		return command.PrintJSON(cmd, switchView{c.Node, state})
	}
	return command.WithJSON(cmd)
}
