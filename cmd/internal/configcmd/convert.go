package configcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/config/convert"
)

func newConfigConvert() *cobra.Command {
	var o convert.Options
	var format string
	cmd := &cobra.Command{
		Use:   "convert BROKER.CONF...",
		Short: "Convert RocketMQ broker configuration files to a cluster file",
		Long: `Print the cluster file that most closely matches the broker configuration files of a RocketMQ cluster, either
masters and slaves, the members of a DLedger group, or brokers under a Controller. Comments at the top list every
key that was dropped or has a different meaning, and every default that differs. Follower aliases are turned off.
You can add the proxy's rmq-proxy.json. Passwords are not copied.

The output contains new secrets for replication, broker registration and the admin ports, so make the file
readable only by its owner (chmod 600). For production, use raftmq config init --from, which sets safe values.`,
		Example: `  raftmq config convert broker-a.conf broker-a-s.conf broker-b.conf broker-b-s.conf >cluster.hcl
  raftmq config convert -o yaml broker-n0.conf broker-n1.conf broker-n2.conf >cluster.yaml`,
		Args: command.Usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkFormat(format); err != nil {
				return err
			}
			files, err := readBrokerFiles(args)
			if err != nil {
				return err
			}
			result, err := convert.Convert(files, o)
			if err != nil {
				return err
			}

			printWarnings(cmd, result)
			if dir := result.Config.DataDir; !isFitForData(dir) {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: data_dir is %s, which is temporary or closed to the systemd service; change it in the file\n", command.Plain(dir))
			}
			if format == "json" {
				return printConversion(cmd, result)
			}
			if n := len(result.Remarks); n > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "%d comments at the top of the file describe the differences\n", n)
			}
			fmt.Fprint(cmd.ErrOrStderr(), conversionWarning)
			_, err = cmd.OutOrStdout().Write(result.Text(format))
			return err
		},
	}

	cmd.Flags().StringVarP(&format, "output", "o", "hcl", "`FORMAT` of the cluster file: hcl or yaml; json prints the configuration and the remarks for scripts")
	cmd.Flags().StringSliceVar(&o.Hosts, "hosts", nil, "`HOSTS` of the brokers whose files do not set brokerIP1, in file order")
	command.CompleteFlag(cmd, "output", "hcl", "yaml", "json")
	return cmd
}

const conversionWarning = `warning: this file is not safe for production:
  a full disk deletes unread messages, unless store when_full is "refuse"
  nodes that have lost their disks begin an empty cluster, unless bootstrap is false
  clients need neither TLS nor a login
raftmq config init FILE --from BROKER.CONF,... --hosts HOSTS --secure --folders writes a safe one
`

func printWarnings(cmd *cobra.Command, result *convert.Result) {
	for _, warning := range result.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", command.Plain(warning))
	}
}

func readBrokerFiles(names []string) ([]convert.File, error) {
	files := make([]convert.File, len(names))
	for i, name := range names {
		text, err := config.ReadSmallFile(name)
		if err != nil {
			return nil, command.Usagef("%w", err)
		}
		files[i] = convert.File{Name: name, Text: text}
	}
	return files, nil
}

func printConversion(cmd *cobra.Command, result *convert.Result) error {
	converted, err := document(result.Config, config.Writing{OnlyChanged: true, Reveal: true})
	if err != nil {
		return err
	}
	remarks := make([]remark, len(result.Remarks))
	for i, r := range result.Remarks {
		remarks[i] = remark{Places: r.Places, Key: r.Key, Value: r.Value, Text: r.Text}
	}
	return command.PrintJSON(cmd, conversion{Config: converted, Remarks: remarks})
}
