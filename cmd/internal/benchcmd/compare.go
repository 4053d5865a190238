package benchcmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

func newBenchCompare(env command.Environment) *cobra.Command {
	var output command.Output
	var failIf []string
	cmd := &cobra.Command{
		Use:   "compare A.json B.json",
		Short: "Compare two benchmark reports and detect regressions",
		Long: `Compare the runs that have the same name in two JSON reports, or the capacities that --find-max found.

A side can also be a directory of reports. Its figures are then their medians, but the highest counts of errors,
lost messages and duplicates. With three or more reports a side, a verdict tells a difference from noise.

--fail-if takes a metric, a direction and a limit. The limit is a percentage change from A (p99>+10%,
rate<-5%) or an absolute value in B (p99>12ms, lost>0). The exit code is 1 if any condition is met.

Metrics: rate, mbps, mean, p50, p90, p99, p99.9, p99.99, max, errors, gap, lost, duplicates, cores, capacity.
The streams delivered, delayed, received and acknowledged have rate, p50, p99, p99.9 and max, as in delivered-p99.`,
		Example: "  raftmq bench compare before.json after.json --fail-if 'p99>+10%' --fail-if 'rate<-5%'",
		Args:    command.Usage(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			conditions, err := parseConditions(failIf)
			if err != nil {
				return err
			}
			a, err := readSide(args[0])
			if err != nil {
				return err
			}
			b, err := readSide(args[1])
			if err != nil {
				return err
			}
			return compareReports(cmd, &output, a, b, conditions)
		},
	}
	output.Add(cmd)
	cmd.Flags().StringArrayVar(&failIf, "fail-if", nil, "exit with code 1 if `CONDITION` is met, such as p99>+10%, rate<-5%, p99>12ms or lost>0; may be repeated")
	return cmd
}

func parseConditions(texts []string) ([]bench.Condition, error) {
	var out []bench.Condition
	for _, text := range texts {
		c, err := bench.ParseCondition(text)
		if err != nil {
			return nil, command.Usagef("--fail-if: %w", err)
		}
		out = append(out, c)
	}
	return out, nil
}

// readSide reads a report, or all JSON files of a directory except the hidden ones.
func readSide(path string) (reports []*bench.Report, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		r, err := readReport(path)
		return []*bench.Report{r}, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if name := entry.Name(); strings.EqualFold(filepath.Ext(name), ".json") && !strings.HasPrefix(name, ".") {
			r, err := readReport(filepath.Join(path, name))
			if err != nil {
				return nil, err
			}
			reports = append(reports, r)
		}
	}
	if len(reports) == 0 {
		return nil, fmt.Errorf("the directory %s has no JSON report; write one with --out", path)
	}
	return reports, nil
}

// reportBytesMax is larger than the limit of other files, because a report grows with every second of its run.
const reportBytesMax = 256 << 20

func readReport(file string) (*bench.Report, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, reportBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > reportBytesMax {
		return nil, fmt.Errorf("%s: the file is larger than %s", file, config.Bytes(reportBytesMax))
	}
	r, err := bench.ReadReport(strings.NewReader(config.PlainText(text)))
	if err != nil && strings.Contains(config.PlainText(text), `"raftmq_bench_versus"`) {
		return nil, fmt.Errorf("%s is a comparison from raftmq bench versus, not a report of one cluster", file)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return r, nil
}

func compareReports(cmd *cobra.Command, output *command.Output, a, b []*bench.Report, conditions []bench.Condition) error {
	all, unmatched := bench.CompareRounds(a, b, conditions)
	if len(all) == 0 {
		return fmt.Errorf("the reports have no run in common; only one of them has: %s", strings.Join(unmatched, ", "))
	}
	err := output.Print(cmd, all, func() { bench.WriteDifferences(cmd.OutOrStdout(), all) })
	if err != nil {
		return err
	}
	for _, name := range unmatched {
		fmt.Fprintf(cmd.ErrOrStderr(), "only in one report: %s\n", name)
	}
	for _, text := range bench.CompareRoundsWarnings(a, b) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", command.Plain(text))
	}
	var failed []string
	for _, d := range all {
		if d.Failed != "" {
			was, is := d.Values()
			failed = append(failed, fmt.Sprintf("%s: %s changed from %s to %s (%s)", d.Run, d.Metric, was, is, d.Failed))
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%s", strings.Join(failed, "; "))
	}
	return nil
}
