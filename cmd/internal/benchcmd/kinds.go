package benchcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

// The default latency limits of a search for the highest rate.
const sendSLO, endToEndSLO = "p99=10ms", "p99=100ms"

func newBenchProduce(env command.Environment) *cobra.Command {
	return benchCommand(env, bench.Produce, 2*time.Second, &cobra.Command{
		Use:   "produce",
		Short: "Measure send throughput and latency",
		Long: `Send messages and measure the time until each is acknowledged.

Without --rate the benchmark is a closed loop with --concurrency messages in flight. With --rate it sends on a
fixed schedule and measures latency from the intended send time, so a stall counts against every message that
it delays. Lists of values (--size 100,1KiB) produce one run per combination.

--find-max measures sends alone. For the capacity with consumers, use raftmq bench e2e --find-max.`,
		Example: `  raftmq bench produce
  raftmq bench produce --size 100,1KiB --concurrency 1,16,128,1024 --out sweep.html
  raftmq bench produce --rate 5000 --duration 60s
  raftmq bench produce --find-max --slo p99=10ms
  raftmq bench produce --transaction commit
  raftmq bench produce --messages 1000000 --delay 24h`,
	})
}

// plan is a list of runs that make no faults.
func plan(settings []bench.Settings) []benchRun {
	var out []benchRun
	for _, s := range settings {
		out = append(out, benchRun{settings: s})
	}
	return out
}

func newBenchConsume(env command.Environment) *cobra.Command {
	return benchCommand(env, bench.Consume, 0, &cobra.Command{
		Use:   "consume",
		Short: "Measure pull throughput and latency on existing messages",
		Long: `Pull all messages in the topic, with one worker per queue at a time, and measure the pulls. With --duration
the benchmark also reads new messages until the time is up. It does not join a consumer group, and stores
offsets only with --ordered.`,
		Example: `  raftmq bench consume
  raftmq bench consume -t orders --concurrency 1,8 --batch 128
  raftmq bench consume --filter "TAGS IN ('tag1', 'tag2')"
  raftmq bench consume --ordered`,
	})
}

func newBenchEndToEnd(env command.Environment) *cobra.Command {
	return benchCommand(env, bench.EndToEnd, 2*time.Second, &cobra.Command{
		Use:   "e2e",
		Short: "Measure end-to-end latency, and check for loss, duplicates and reordering",
		Long: `Send numbered messages and read them with long polls in the same process. Acknowledgement and delivery latency
are both measured from the intended send time, on the same clock. With --delay, delivery latency is measured
from the scheduled delivery time.

Every acknowledged message must arrive at the offset given in its acknowledgement. The exit code is 1 if a
message is lost, at the wrong offset, out of order or delivered early.

--find-max searches for the capacity: the highest rate at which no send fails, the backlog does not grow, and
the end-to-end latency meets --slo. The exit code is 1 if that limit is out of reach.`,
		Example: `  raftmq bench e2e --rate 1000
  raftmq bench e2e --find-max --slo p99=50ms
  raftmq bench e2e --rate 1000,5000 --size 100,1KiB --out e2e.json
  raftmq bench e2e --messages 50000 --delay 30s --together`,
	})
}

func newBenchReceive(env command.Environment) *cobra.Command {
	return benchCommand(env, bench.Receive, time.Second, &cobra.Command{
		Use:   "receive",
		Short: "Measure send, receive and acknowledge over RocketMQ 5's gRPC protocol",
		Long: `Send messages over gRPC for --duration, receive them all, and then acknowledge them individually. Each of the
three phases is measured separately. The command also works with Apache RocketMQ's proxy. The exit code is 1
if a stored message is not delivered.`,
		Example: `  raftmq bench receive
  raftmq bench receive --endpoint 10.0.0.1:8081 --concurrency 1,16,128,1024 --duration 3s`,
	})
}

// benchCommand completes a command whose only work is to make the runs of its flags.
func benchCommand(env command.Environment, kind bench.Kind, warmup time.Duration, cmd *cobra.Command) *cobra.Command {
	f := &benchFlags{warmup: warmup}
	cmd.Args = command.Usage(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		settings, err := f.settings(kind)
		if err != nil {
			return err
		}
		if f.search {
			return f.findMax(cmd, settings)
		}
		return f.run(cmd, plan(settings))
	}
	f.add(cmd, env, kind)
	if slo, ok := map[bench.Kind]string{bench.Produce: sendSLO, bench.EndToEnd: endToEndSLO}[kind]; ok {
		cmd.Flags().BoolVar(&f.search, "find-max", false, "search for the highest rate that meets --slo, starting at --rate (default 1000)")
		cmd.Flags().StringVar(&f.slo, "slo", slo, "latency `LIMIT` for --find-max, such as p99=10ms or max=1s")
	}
	return cmd
}

// findMax makes runs at rates that close in on the highest one that holds the SLO. The report has the best run, or the last if none held.
func (f *benchFlags) findMax(cmd *cobra.Command, settings []bench.Settings) error {
	limit, err := bench.ParseSLO(f.slo)
	if err != nil {
		return command.Usagef("--slo: %w", err)
	}
	if len(settings) != 1 {
		return command.Usagef("--find-max cannot be combined with lists of values")
	}
	s := settings[0]
	if s.Rate == 0 {
		s.Rate = 1000
		s.Concurrency = 0
		if len(f.concurrency) > 0 {
			s.Concurrency = f.concurrency[0]
		}
	}
	return f.report(cmd, func(ctx context.Context, b *benchSession) error {
		capacity := bench.CapacitySearch{SLO: limit, Settings: s,
			Run: func(ctx context.Context, s bench.Settings) (*bench.Run, error) {
				return b.one(ctx, benchRun{settings: s})
			},
			OnTrial: func(t bench.Trial) { b.say("%.0f msg/s: %s", t.Rate, t.Why) }}
		search, run, err := capacity.Do(ctx)
		if b.report.Search = search; run != nil {
			b.report.Runs = append(b.report.Runs, *run)
		}
		if err == nil && ctx.Err() == nil && search.Best == 0 {
			return fmt.Errorf("--slo %v: %s", limit, search.Note)
		}
		return err
	})
}
