package server

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
)

// health is the output of raftmq healthcheck -o json.
type health struct {
	Ready bool `json:"ready"`
}

// NewHealthcheck returns the command "raftmq healthcheck".
func NewHealthcheck(env command.Environment) *cobra.Command {
	var output command.Output
	cmd := &cobra.Command{
		Use:   "healthcheck",
		Short: "Check that the servers in this container are ready for clients",
		Long: `Exit with 0 if every NameServer, broker and proxy in this container has become ready for clients, and otherwise
print what they wait for. This is the health check of the container images. It needs no address or credentials:
it finds the processes in the directory $` + process.HealthDirVariable + `, which the images set.`,
		Example: "  docker exec CONTAINER raftmq healthcheck",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := output.Check(); err != nil {
				return err
			}
			dir := invocation.EnvValue(env.Environ, process.HealthDirVariable)
			if dir == "" {
				return command.Usagef("%s is not set; set it to the same directory for the servers and for this command", process.HealthDirVariable)
			}
			if err := process.CheckHealth(dir); err != nil {
				return err
			}
			return output.Print(cmd, health{Ready: true}, func() { fmt.Fprintln(cmd.OutOrStdout(), "ready") })
		},
	}
	output.Add(cmd)
	return cmd
}
