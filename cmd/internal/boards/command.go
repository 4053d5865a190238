package boards

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// New makes the command raftmq generate.
func New(command.Environment) *cobra.Command {
	return command.Group("generate", "Generate a Grafana dashboard, Prometheus alert rules or an HAProxy configuration", `  raftmq generate grafana > raftmq.json
  raftmq generate alerts > rules.yaml`,
		printing("grafana", "Print a Grafana dashboard", `Print a Grafana dashboard as JSON, for Dashboards → New → Import or a provisioning directory. It needs a
Prometheus that scrapes /metrics on every node's admin port, and covers all clusters and broker groups found
there.`, writeDashboard),
		printing("alerts", "Print Prometheus alert rules", `Print alert rules as YAML, for rule_files in the Prometheus configuration. The scrape job must be named
raftmq, because RaftmqNodeDown selects by that name. deploy/monitoring has an example, and docs/operations.md
explains what to do when an alert fires.`, writeRules))
}

func printing(name, short, long string, write func(io.Writer) error) *cobra.Command {
	return &cobra.Command{
		Use:     name,
		Short:   short,
		Long:    long,
		Example: "  raftmq generate " + name,
		Args:    command.Usage(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return write(cmd.OutOrStdout()) },
	}
}
