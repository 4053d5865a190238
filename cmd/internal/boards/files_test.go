package boards

import (
	"encoding/json"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/namesrv"
)

// written returns what write writes.
func written(t *testing.T, write func(io.Writer) error) string {
	t.Helper()
	var b strings.Builder
	if err := write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// holds checks that a file has a text, or writes it there.
func holds(t *testing.T, name, text string) {
	t.Helper()
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(name); err != nil || string(got) != text {
		t.Errorf("%s is out of date (%v): run UPDATE=1 go test ./cmd/internal/boards", name, err)
	}
}

func TestFilesAreWhatTheCommandsPrint(t *testing.T) {
	holds(t, "../../../deploy/monitoring/grafana.json", written(t, writeDashboard))
	holds(t, "../../../deploy/monitoring/rules.yaml", written(t, writeRules))
	holds(t, "../../../deploy/chart/rules.yaml", written(t, writeRules))
}

// tableRow returns a row of a Markdown table. It escapes pipes, which end a cell even inside a code span.
func tableRow(cells ...string) string {
	line := "|"
	for _, cell := range cells {
		line += " " + strings.ReplaceAll(cell, "|", `\|`) + " |"
	}
	return line + "\n"
}

// labelNoun matches a noun that the label after it repeats.
var labelNoun = regexp.MustCompile(`(?i)(broker group|consumer group|topic) {{`)

// withPlaceholders replaces the templates in an alert's text with words in capitals.
func withPlaceholders(text string) string {
	text = labelNoun.ReplaceAllLiteralString(text, "{{")
	text = strings.NewReplacer("{{ $value }}", "N", "{{ $value | humanizeDuration }}", "DURATION").Replace(text)
	return labelUse.ReplaceAllStringFunc(text, func(use string) string { return strings.ToUpper(labelUse.FindStringSubmatch(use)[1]) })
}

// TestPageListsMetricsAndRules holds the tables of the page.
func TestPageListsMetricsAndRules(t *testing.T) {
	const name = "../../../docs/metrics.md"
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	rules := "| Rule | Severity | For | Summary |\n|---|---|---|---|\n"
	for _, a := range alerts {
		rules += tableRow("`"+a.name+"`", a.severity, a.after, withPlaceholders(a.summary))
	}
	list := "| Metric | Kind (labels) | Meaning |\n|---|---|---|\n"
	for _, m := range slices.Concat(broker.Metrics(), namesrv.Metrics(), process.Metrics()) {
		kind := string(m.Kind)
		if len(m.Labels) > 0 {
			kind += " (" + strings.Join(m.Labels, ", ") + ")"
		}
		list += tableRow("`"+m.Name+"`", kind, m.Help)
	}
	text := string(content)
	for _, table := range []string{rules, list} {
		head, _, _ := strings.Cut(table, "\n")
		before, rest, found := strings.Cut(text, head)
		_, after, ends := strings.Cut(rest, "\n\n")
		if !found || !ends {
			t.Fatalf("%s has no table %q with an empty line after it", name, head)
		}
		text = before + table + "\n" + after
	}
	holds(t, name, text)
}

// names are the metrics of an expression, without what Prometheus makes of a histogram.
var names = regexp.MustCompile(`\b(?:raftmq|rocketmq)_\w+`)

// TestBoardShowsEveryMetric: and neither dashboard nor rules ask for one that is not there.
func TestBoardShowsEveryMetric(t *testing.T) {
	shown := map[string]bool{}
	look := func(expr string) {
		for _, name := range names.FindAllString(expr, -1) {
			name = strings.TrimSuffix(name, "_bucket")
			if _, known := metrics[name]; !known {
				t.Errorf("%s is asked for, and nobody exports it", name)
			}
			shown[name] = true
		}
	}
	for _, expr := range expressions(t) {
		look(expr)
	}
	for name := range metrics {
		if !shown[name] {
			t.Errorf("%s is not on the board: add a panel", name)
		}
	}
	for _, a := range alerts {
		look(a.expr)
	}
}

// expressions are those of the dashboard as it is printed.
func expressions(t *testing.T) (all []string) {
	t.Helper()
	var d dashboard
	if err := json.Unmarshal([]byte(written(t, writeDashboard)), &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			all = append(all, target.Expr)
		}
	}
	return all
}

// Panels lie side by side, and none over another.
func TestPanelsDoNotOverlap(t *testing.T) {
	var d dashboard
	if err := json.Unmarshal([]byte(written(t, writeDashboard)), &d); err != nil {
		t.Fatal(err)
	}
	taken := map[[2]int]string{}
	for _, p := range d.Panels {
		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				if other := taken[[2]int{x, y}]; other != "" || x >= dashboardWidth {
					t.Fatalf("%s lies at %d,%d, as %q does", p.Title, x, y, other)
				}
				taken[[2]int{x, y}] = p.Title
			}
		}
	}
}

func TestRulesAndPanelsKeepReleasesApart(t *testing.T) {
	grouping := regexp.MustCompile(`\b(?:by|on) \([^)]*\)`)
	for _, a := range alerts {
		for _, labels := range grouping.FindAllString(a.expr, -1) {
			if !strings.Contains(labels, "namespace") {
				t.Errorf("%s mixes releases in %s", a.name, labels)
			}
		}
	}
	for _, expr := range expressions(t) {
		if len(names.FindAllString(expr, -1)) != strings.Count(expr, chosenReleases) {
			t.Errorf("%s ignores the chosen releases", expr)
		}
	}
}
