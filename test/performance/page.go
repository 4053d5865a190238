package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/bench"
)

const (
	chartFile   = "pictures/latency.svg"
	notMeasured = "Not measured.\n"
)

func rate(x sample) float64 { return x.Rate }
func p99(x sample) float64  { return x.P99 }
func cpu(x sample) float64  { return x.CPU }

func busiestCPU(x sample) float64 { return x.BusiestCPU }
func diskWrites(x sample) float64 { return x.DiskWrites }

var (
	steadyLatency = figure{title: "End-to-end p99 at 1,000 msg/s, ms", section: latencySection, level: steadyRate, value: p99}
	sendLatency   = figure{title: "Send p99 at 1,000 msg/s, ms", section: sendLatencySection, level: steadyRate, value: p99}
	pops          = figure{title: "`raftmq bench receive`, popped msg/s", section: popSection, level: popsInFlight, value: rate}
	acks          = figure{title: "`raftmq bench receive`, acknowledged msg/s", section: ackSection, level: popsInFlight, value: rate}

	sustainedFigures = []figure{
		{title: "Sent and consumed, msg/s", section: sustainedSection, level: e2eThreads, value: rate},
		{title: "CPU of all servers per message, µs", section: sustainedSection, level: e2eThreads, value: cpu},
	}
	grpcE2EFigures = []figure{
		{title: "Java producer and push consumer, msg/s", section: grpcE2ESection, level: e2eThreads, value: rate},
		{title: "Java producer and push consumer, CPU per message, µs", section: grpcE2ESection, level: e2eThreads, value: cpu},
	}
	sendCosts = []figure{
		{title: "CPU of all servers, µs", section: remotingSection, level: slices.Max(threadCounts), value: cpu},
		{title: "CPU of the busiest process, µs", section: remotingSection, level: slices.Max(threadCounts), value: busiestCPU},
		{title: "Disk writes a second", section: remotingSection, level: slices.Max(threadCounts), value: diskWrites},
	}
	mixedFigures = []figure{
		{title: "CPU, cores", section: mixedSection, value: func(x sample) float64 { return x.Cores }},
		{title: "Memory, MiB", section: mixedSection, value: func(x sample) float64 { return x.Memory }},
		{title: "Disk writes a second", section: mixedSection, value: diskWrites},
		{title: "End-to-end p99, ms", section: mixedSection, value: p99},
	}
)

// render writes the page and the chart, and prints the comparison with the baseline and RocketMQ.
func render(o *options, out io.Writer) error {
	file, err := os.Open(o.resultsFile())
	if err != nil {
		return err
	}
	defer file.Close()
	r, err := readResults(file)
	if err != nil {
		return fmt.Errorf("%s: %w", file.Name(), err)
	}
	fmt.Fprint(out, r.comparison())

	if o.isSustained {
		err = writePage(o.docs, r.sustainedBlocks())
	} else {
		chartPath := filepath.Join(o.docs, chartFile)
		err = errors.Join(writePage(o.docs, r.blocks()), os.MkdirAll(filepath.Dir(chartPath), 0o755), os.WriteFile(chartPath, r.chart(), 0o644))
	}
	for _, x := range r.samples {
		if x.Section == failureSection {
			err = errors.Join(err, fmt.Errorf("round %d lacks samples of %s", x.Round, x.System))
		}
	}
	return err
}

// writePage puts blocks into the page in the directory docs.
func writePage(docs string, blocks map[string]string) error {
	name := filepath.Join(docs, "performance.md")
	old, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	page, err := fill(string(old), blocks)
	if err != nil {
		return err
	}
	return os.WriteFile(name, []byte(page), 0o644)
}

// fill replaces the text between <!--NAME--> and <!--/NAME--> with each block.
func fill(page string, blocks map[string]string) (string, error) {
	for name, text := range blocks {
		begin, end := "<!--"+name+"-->", "<!--/"+name+"-->"
		before, rest, _ := strings.Cut(page, begin)
		_, after, found := strings.Cut(rest, end)
		if !found {
			return "", fmt.Errorf("the page lacks %s or %s", begin, end)
		}
		page = before + begin + "\n\n" + text + "\n" + end + after
	}
	return page, nil
}

func (r *results) blocks() map[string]string {
	var generator []figure
	for _, n := range sendsInFlight {
		generator = append(generator, figure{title: thousands(n) + " in flight", section: generatorSection, level: n, value: rate})
	}
	roundTrip := figure{section: delaySection, level: 1, value: func(x sample) float64 { return x.RoundTrip }}
	everyMode := []string{raftmq, rocketMQSync, rocketMQAsync, rocketMQSingle}
	withoutAsync := []string{raftmq, rocketMQSync, rocketMQSingle}
	return map[string]string{
		"setting": fmt.Sprintf("Unless noted, the figures are those of %s, on %s. The peers are %s. The comparisons come from one run of `scripts/measure/performance.sh %s`.\n",
			r.Version, r.Machine, r.Peers, r.Flags),
		"remoting":   r.table(threadRates(remotingSection), everyMode...),
		"send-costs": r.table(sendCosts, everyMode...),
		"delay": r.table(threadRates(delaySection), withoutAsync...) +
			fmt.Sprintf("\nAn idle round trip took %s ms.\n", r.cell(raftmq, roundTrip)),
		"grpc":      r.list(raftmq, grpcFigures()),
		"generator": r.table(generator, raftmq, raftmqOneGroup, rocketMQSync, jetStreamSync, raftmqAsync, jetStream),
		"mixed":     r.table(mixedFigures, withoutAsync...),
		"latency": r.table([]figure{sendLatency, steadyLatency}, withoutAsync...) +
			fmt.Sprintf("\n![p99 latency against offered load](%s)\n", chartFile),
	}
}

func (r *results) sustainedBlocks() map[string]string {
	table := r.table(sustainedFigures, raftmq)
	method := fmt.Sprintf("This table is of %s, on %s: `scripts/measure/performance.sh %s`.", r.Version, r.Machine, r.Flags)
	return map[string]string{"sustained": table + "\n" + method + "\n"}
}

func grpcFigures() (figures []figure) {
	for _, f := range threadRates(grpcSection) {
		f.title = "Java producer with " + f.title + ", msg/s"
		figures = append(figures, f)
	}
	return slices.Concat(figures, grpcE2EFigures, []figure{pops, acks})
}

func threadRates(section string) (figures []figure) {
	for _, n := range threadCounts {
		title := fmt.Sprintf("%d threads", n)
		if n == 1 {
			title = "1 thread"
		}
		figures = append(figures, figure{title: title, section: section, level: n, value: rate})
	}
	return figures
}

// table has a row for each system that has samples.
func (r *results) table(figures []figure, systems ...string) string {
	titles, rows := []string{"System (rounds)"}, ""
	for _, f := range figures {
		titles = append(titles, f.title)
	}
	for _, system := range systems {
		if rounds := r.rounds(system, figures...); rounds != "0" {
			cells := []string{system + " (" + rounds + ")"}
			for _, f := range figures {
				cells = append(cells, r.cell(system, f))
			}
			rows += row(cells...)
		}
	}
	if rows == "" {
		return notMeasured
	}
	return markdownTable(titles, rows)
}

// list has a row for each figure of one system.
func (r *results) list(system string, figures []figure) string {
	rows := ""
	for _, f := range figures {
		rows += row(f.title, r.cell(system, f))
	}
	return markdownTable([]string{"Load", system + " (" + r.rounds(system, figures...) + " rounds)"}, rows)
}

// comparison sets raftmq beside the baseline and replicated RocketMQ, or for gRPC a single one.
func (r *results) comparison() string {
	var rates, costs []figure
	for _, f := range threadRates(remotingSection) {
		costs = append(costs, figure{title: f.title + ", server CPU per message, µs", section: f.section, level: f.level, value: cpu})
		f.title += ", msg/s"
		rates = append(rates, f)
	}
	rows := ""
	figures := slices.Concat(sustainedFigures, rates, costs, []figure{sendLatency, steadyLatency, pops, acks})
	for _, f := range grpcE2EFigures {
		f.title = "gRPC: " + f.title
		figures = append(figures, f)
	}
	for _, f := range mixedFigures {
		f.title = "Mixed workload: " + f.title
		figures = append(figures, f)
	}
	for _, f := range figures {
		if len(r.matching(raftmq, f)) == 0 {
			continue
		}
		rocketMQ := rocketMQSync
		if f.section == grpcE2ESection {
			rocketMQ = rocketMQProxy
		}
		rows += row(f.title, r.cell(raftmq, f), r.cell(baseline, f), r.cell(rocketMQ, f),
			summary(r.ratios(baseline, f)), summary(r.ratios(rocketMQ, f)),
			r.rounds(raftmq, f)+", "+r.rounds(baseline, f)+", "+r.rounds(rocketMQ, f))
	}
	return markdownTable([]string{"Median (range)", r.Version, cmp.Or(r.Baseline, baseline), "RocketMQ", "Over baseline", "Over RocketMQ", "Rounds"}, rows)
}

func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func markdownTable(titles []string, rows string) string {
	if strings.Contains(rows, "†") {
		rows += fmt.Sprintf("\n† Over %g %% of a round's requests failed.\n", 100*failedShareMax)
	}
	if strings.Contains(rows, "‡") {
		rows += "\n‡ No figure, because RocketMQ's JVMs were still compiling.\n"
	}
	return row(titles...) + strings.Repeat("|---", len(titles)) + "|\n" + rows
}

// cell leaves out the figure of a JVM that was not warm, because it would understate RocketMQ.
func (r *results) cell(system string, f figure) string {
	compiling := f
	compiling.value = func(x sample) float64 { return x.Compiling }
	if bench.SpreadOf(r.values(system, compiling)).Median > compilingShareMax {
		return "‡"
	}
	text := summary(r.values(system, f))
	if slices.ContainsFunc(r.matching(system, f), func(x sample) bool { return x.Failed > failedShareMax }) {
		text += "†"
	}
	return text
}

// rounds says how many samples a system has of each figure: "5" or "2–3".
func (r *results) rounds(system string, figures ...figure) string {
	var counts []int
	for _, f := range figures {
		counts = append(counts, len(r.matching(system, f)))
	}
	if low, high := slices.Min(counts), slices.Max(counts); low < high {
		return fmt.Sprintf("%d–%d", low, high)
	}
	return strconv.Itoa(counts[0])
}

// summary returns the median and the range.
func summary(values []float64) string {
	s := bench.SpreadOf(values)
	switch {
	case len(values) == 0:
		return "–"
	case len(values) == 1:
		return number(s.Median)
	}
	return fmt.Sprintf("%s (%s–%s)", number(s.Median), number(s.Min), number(s.Max))
}

// number keeps at most three significant digits.
func number(x float64) string {
	switch {
	case x < 10:
		return fmt.Sprintf("%.2f", x)
	case x < 100:
		return fmt.Sprintf("%.1f", x)
	}
	unit := math.Pow10(int(math.Log10(x)) - 2)
	return thousands(int(math.Round(x/unit) * unit))
}

func thousands(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}
