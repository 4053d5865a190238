package benchcmd

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

func newBenchMixed(env command.Environment) *cobra.Command {
	return benchCommand(env, bench.Mixed, 10*time.Second, &cobra.Command{
		Use:   "mixed",
		Short: "Run a workload with many topics and mostly idle consumers",
		Long: `Create topics and consumer groups, connect push consumers, and send keyed messages at a fixed rate. The nth
topic gets 1/n of the traffic of the first. The consumers poll and commit as the Java client does. One message
in 20 is delayed by 5 s, and the first delivery of one in 100 fails.

The command reports the latency of acknowledgements and deliveries. Measure the servers' CPU, memory and disk
writes while it runs. The topics and consumer groups stay until raftmq bench clean deletes them. The exit code
is 1 if a consumer does not get an acknowledged message.`,
		Example: `  raftmq bench mixed
  raftmq bench mixed --topics 200 --consumers 50 --rate 500 --duration 30s`,
	})
}

// addMixed adds the flags of "bench mixed", and describes the common ones that it reads differently.
func (f *benchFlags) addMixed(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.IntVar(&f.topics, "topics", 2000, "number of topics")
	flags.IntVar(&f.groups, "consumer-groups", 0, "number of consumer groups, each of which reads one topic (default: as many as topics)")
	flags.IntVar(&f.consumers, "consumers", 0, "number of consumer groups with a connected consumer (default: a quarter)")
	flags.StringVarP(&f.pullGroup, "consumer-group", "g", "", "`PREFIX` of the consumer groups' names (default raftmq-bench)")
	for name, usage := range map[string]string{
		"topic":    "`PREFIX` of the topics' names",
		"rate":     "messages per second (default 2000)",
		"duration": "length of the measurement (default 1m)",
		"queues":   "queues of each topic per broker group (default 8)",
	} {
		flags.Lookup(name).Usage = usage
	}
}
