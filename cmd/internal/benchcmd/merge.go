package benchcmd

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/internal/when"
)

func newBenchMerge(env command.Environment) *cobra.Command {
	var f benchFlags
	cmd := &cobra.Command{
		Use:   "merge REPORT.json...",
		Short: "Merge the reports of several load generators into one",
		Long: `Merge the JSON reports of runs that several machines started with the same --start-at. Messages and rates are
added, and percentiles are computed from the sum of the histograms. Runs with different workloads or start times
are refused. The exit code is 1 if one of the runs failed its delivery check.`,
		Example: "  raftmq bench merge host1.json host2.json --out all.html",
		Args:    command.Usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, files []string) (err error) {
			if f.output == "rocketmq" {
				return command.Usagef("--output rocketmq: use table, json, csv or html")
			}
			if err := f.check(); err != nil {
				return err
			}
			reports := make([]*bench.Report, len(files))
			for i, file := range files {
				if reports[i], err = readReport(file); err != nil {
					return err
				}
			}
			merged, err := bench.Merge(reports)
			if err != nil {
				return err
			}
			merged.Command = append([]string{"raftmq"}, env.Args[1:]...)
			return cmp.Or(f.write(cmd, merged), verdict(merged))
		},
	}

	f.addFormats(cmd, "table", "json", "csv", "html")
	return cmd
}

// prepareStart reads --start-at. A run that consumes its own messages then gets topics and consumer groups of its own,
// so that it does not take those of the other generators.
func (f *benchFlags) prepareStart(kind bench.Kind) (err error) {
	if f.startAt == "" {
		return nil
	}
	now := time.Now()
	if f.start, err = when.Parse(f.startAt, now); err != nil || !f.start.After(now) {
		return command.Usagef("--start-at %s: use a time in the future, such as %s", f.startAt, now.Add(2*time.Minute).UTC().Format("2006-01-02T15:04Z"))
	}
	if kind == bench.Produce || kind == bench.Consume {
		return nil
	}
	suffix := fmt.Sprint("-", rand.Uint32())
	if f.topic == bench.DefaultTopic(kind) {
		f.topic += suffix
	}
	if f.pullGroup == "" && kind != bench.EndToEnd { // which joins no consumer group
		f.pullGroup = benchname.Base + suffix
	}
	return nil
}
