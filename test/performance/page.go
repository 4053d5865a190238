package main

import (
	"bytes"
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

const notMeasured = "Not measured.\n"

func rate(x sample) float64 { return x.Rate }
func p99(x sample) float64  { return x.P99 }
func cpu(x sample) float64  { return x.CPU }

// compared are the systems of the page and of the READMEs.
var compared = []string{raftmq, rocketMQSync, rocketMQAsync}

var (
	sendCPU       = figure{title: "CPU of all servers per send with 128 threads, µs", section: remotingSection, level: 128, value: cpu}
	steadyLatency = figure{title: "End-to-end p99 at 1,000 msg/s, ms", section: latencySection, level: steadyRate, value: p99}
	sendLatency   = figure{title: "Send p99 at 1,000 msg/s, ms", section: sendLatencySection, level: steadyRate, value: p99}
	pops          = figure{title: "`raftmq bench receive`, popped msg/s", section: popSection, level: popsInFlight, value: rate}
	acks          = figure{title: "`raftmq bench receive`, acknowledged msg/s", section: ackSection, level: popsInFlight, value: rate}

	sustainedFigures = []figure{
		{title: "Sent and consumed, msg/s", section: sustainedSection, level: e2eThreads, value: rate},
		{title: "CPU of all servers per message, µs", section: sustainedSection, level: e2eThreads, value: cpu},
	}
	grpcE2EFigures = []figure{
		{title: "Sent and consumed, msg/s", section: grpcE2ESection, level: e2eThreads, value: rate},
		{title: "CPU of all servers per message, µs", section: grpcE2ESection, level: e2eThreads, value: cpu},
	}
	mixedFigures = []figure{
		{title: "CPU, cores", section: mixedSection, value: func(x sample) float64 { return x.Cores }},
		{title: "Memory, MiB", section: mixedSection, value: func(x sample) float64 { return x.Memory }},
		{title: "Disk writes a second", section: mixedSection, value: func(x sample) float64 { return x.DiskWrites }},
		{title: "End-to-end p99, ms", section: mixedSection, value: p99},
	}
)

// render prints the comparison with the baseline and RocketMQ. Unless docs is empty or the machine may have been busy,
// it also copies the results file to that directory, and writes the tables of the page and of the READMEs.
func render(file, docs string, out io.Writer) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	r, err := readResults(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	fmt.Fprint(out, r.comparison())

	if r.Unchecked {
		fmt.Fprintln(out, "\nThe machine may have been busy (-allow-busy), so the docs are unchanged.")
	} else if docs != "" {
		err = errors.Join(os.WriteFile(filepath.Join(docs, resultsFile), text, 0o644),
			writePage(filepath.Join(docs, "performance.md"), r.blocks()), r.writeReadmes(filepath.Join(docs, "..")))
	}
	for _, x := range r.samples {
		if x.Section == failureSection {
			err = errors.Join(err, fmt.Errorf("round %d lacks samples of %s", x.Round, x.System))
		}
	}
	return err
}

// writePage puts blocks into a file.
func writePage(name string, blocks map[string]string) error {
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
	roundTrip := figure{section: delaySection, level: 1, value: func(x sample) float64 { return x.RoundTrip }}
	return map[string]string{
		"setting": fmt.Sprintf("The comparisons are of %s and %s, on %s. They come from one run of `scripts/measure/performance.sh %s`.\n",
			r.Version, r.Peers, r.Machine, r.Flags),
		"remoting": r.table(append(threadRates(remotingSection), sendCPU), compared...),
		"delay":    r.table(threadRates(delaySection), compared...) + fmt.Sprintf("\nAn idle round trip took %s ms.\n", r.cell(raftmq, roundTrip)),
		"sustained": r.table(append(slices.Clone(sustainedFigures), steadyLatency), compared...) +
			fmt.Sprintf("\nWith the Java client for gRPC, raftmq sends and delivers %s messages per second.\n", r.cell(raftmq, grpcE2EFigures[0])),
		"mixed": r.table(mixedFigures, compared...),
	}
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

// comparison sets raftmq beside the baseline and replicated RocketMQ, or for gRPC a single one.
func (r *results) comparison() string {
	var rates, costs []figure
	for _, f := range threadRates(remotingSection) {
		costs = append(costs, figure{title: f.title + ", server CPU per message, µs", section: f.section, level: f.level, value: cpu})
		f.title += ", msg/s"
		rates = append(rates, f)
	}
	for _, f := range threadRates(delaySection) {
		f.title += " with 1 ms of delay, msg/s"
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
		if len(r.warmSamples(raftmq, f)) == 0 {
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

// cell returns a figure's median and range, or a mark if its JVMs were warm in no round.
func (r *results) cell(system string, f figure) string {
	if len(r.allSamples(system, f)) > 0 && len(r.warmSamples(system, f)) == 0 {
		return "‡"
	}
	text := summary(r.values(system, f))
	if slices.ContainsFunc(r.warmSamples(system, f), func(x sample) bool { return x.Failed > failedShareMax }) {
		text += "†"
	}
	return text
}

// rounds says how many samples a system has of each figure: "5" or "2–3".
func (r *results) rounds(system string, figures ...figure) string {
	var counts []int
	for _, f := range figures {
		counts = append(counts, len(r.warmSamples(system, f)))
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
