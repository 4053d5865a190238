package devcmd

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/devctl"
)

func newDevStatus(env command.Environment) *cobra.Command {
	var f devctl.Flags
	var output command.Output
	cmd := &cobra.Command{
		Use:     "status",
		Short:   "Show the status of the dev cluster's nodes",
		Example: "  raftmq dev status\n  raftmq dev status -o json --dir /tmp/mq",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			d, err := f.Open()
			if err != nil {
				return err
			}
			s := d.Status(cmd.Context())
			if err := printStatus(cmd, &output, d, s); err != nil {
				return err
			}
			return s.Denied()
		},
	}
	f.Add(cmd, env)
	output.Add(cmd)
	return cmd
}

func printStatus(cmd *cobra.Command, output *command.Output, d *dev.Cluster, s dev.Status) error {
	return output.Print(cmd, s, func() {
		rows := [][]string{{"NODE", "PID", "ROLE", "ID", "TERM", "CLIENT", "RAFT", "ADMIN", "GRPC", "COMMIT", "APPLIED", "DIR"}}
		several := len(d.Config.Brokers) > 1
		if several {
			rows[0] = append([]string{"GROUP"}, rows[0]...)
		}
		for _, n := range s.Nodes {
			id, term, commit, applied := "-", "-", "-", "-" // of a node that does not answer
			if n.View != nil {
				id, term = strconv.FormatInt(n.BrokerID, 10), strconv.FormatUint(n.Term, 10)
				commit, applied = strconv.FormatUint(n.CommitIndex, 10), strconv.FormatUint(n.AppliedIndex, 10)
			}
			row := []string{n.ID, command.OrDash(nonZero(n.PID)), n.Role, id, term, n.Client, n.Raft, n.Admin, command.OrDash(n.GRPC), commit, applied, n.Dir}
			if several {
				row = append([]string{n.Group}, row...)
			}
			rows = append(rows, row)
		}
		command.Table(cmd.OutOrStdout(), rows, "DIR", "RAFT", "ID", "COMMIT", "GRPC", "ADMIN", "PID")
	})
}

func nonZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
