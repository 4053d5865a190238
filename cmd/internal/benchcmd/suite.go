package benchcmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

func newBenchSuite(env command.Environment) *cobra.Command {
	f := &benchFlags{}
	var faults faultFlags
	cmd := &cobra.Command{
		Use:   "suite quick|standard|full",
		Short: "Run a suite of benchmarks and write one report",
		Long: `Run a fixed set of benchmarks for comparing clusters: a sweep of message sizes and concurrency, a consume run,
an end-to-end run at a fixed rate and, with --dir or --fault-command, a fail-over. The full suite adds large
messages, up to 1,000 connections and 10,000 queues, batches, filters, transactions and scheduled messages.

quick takes about one minute, standard about five and full about eight.`,
		Example: `  raftmq bench suite quick
  raftmq bench suite standard --dir ./raftmq-dev --out suite.json --out suite.html`,
		Args:      command.Usage(cobra.ExactArgs(1)),
		ValidArgs: bench.SuiteNames(),
		RunE: func(cmd *cobra.Command, args []string) error {
			base := bench.Settings{Topic: f.topic, Timeout: bench.Duration{Duration: f.timeout}}
			settings, err := bench.Suite(args[0], base)
			if err != nil {
				return command.Usagef("%w", err)
			}
			runs := plan(settings)
			if cmd.Flags().Changed("dir") || len(faults.commands) > 0 {
				made, namesrv, err := faults.faults()
				if err != nil {
					return err
				}
				f.useDev(faults.dev.Dir, namesrv)
				base.Kind, base.Duration.Duration = bench.Failover, faults.length()
				runs = append(runs, benchRun{settings: base, faults: made})
			} else if !f.quiet {
				fmt.Fprintln(cmd.ErrOrStderr(), "without --dir or --fault-command there is no fail-over run")
			}
			return f.run(cmd, runs)
		},
	}
	f.env, f.client.Env = env, env
	flags := cmd.Flags()
	flags.StringVarP(&f.client.Namesrv, "namesrv", "n", "", "NameServer `ADDRESSES`, separated by ; (default: NAMESRV_ADDR, else the context, else 127.0.0.1:9876)")
	f.client.AddFile(cmd)
	f.client.AddUser(cmd)
	flags.StringVar(&f.cluster, "cluster", "", "`CLUSTER` in which to create the topics (default: all)")
	flags.StringVarP(&f.topic, "topic", "t", "raftmq-bench", "name prefix of the `TOPICS`")
	flags.DurationVar(&f.timeout, "timeout", 3*time.Second, "timeout of each request")
	f.addOutput(cmd)
	faults.add(cmd, env)
	return cmd
}
