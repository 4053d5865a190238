package main

import (
	"bytes"
	"encoding/xml"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// interrupted is a results file whose run was cut short.
const interrupted = `{"version":"raftmq"}
{"round":1,"system":"raftmq","section":"remoting","level":1,"messages_per_second":1000}
{"round":2,"system":"raftmq","section":"remoting","level":1,"messages_per_second":12345}
{"round":3,"system":"raftmq","section":"remoting","level":1,"messages_per_second":2000}
{"round":3,"system":"RocketMQ, replicated","section":"remoting","level":1,"messages_per_second":4000,"failed_share":0.5}
{"round":3,"system":"RocketMQ, replicated","section":"remoting","level":16,"messages_per_second":5000,"compiling_share":0.5}
{"round":4,"system":"raftmq","section":"curve","level":500,"p99_ms":3}
{"round":4,"system":"raftmq","section":"curve","level":2000,"p99_ms":4}
{"round":5,"system":"raftmq","section":"curve","level":2000,"overloaded":true}
{"round":5,"sys`

func TestInterruptedRunIsRendered(t *testing.T) {
	r, err := readResults(strings.NewReader(interrupted))
	if err != nil {
		t.Fatal(err)
	}
	old, err := os.ReadFile("../../docs/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	page, err := fill(string(old), r.blocks())
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := fill(page, r.blocks()); again != page {
		t.Error("rendering again changes the page")
	}
	for _, want := range []string{"| raftmq (0–3) | 2,000 (1,000–12,300) | – |", "| 4,000† | ‡ |", notMeasured} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if got := r.comparison(); !strings.Contains(got, "| – | 0.50 | 3, 0, 1 |") {
		t.Errorf("the ratio is not that of the only common round:\n%s", got)
	}
	if svg := r.chart(); xml.Unmarshal(svg, new(struct{})) != nil || bytes.Count(svg, []byte("<circle")) != 1 {
		t.Errorf("want well-formed SVG, with a point only before the overload:\n%s", svg)
	}
}

func TestSustainedRunWritesOnlyItsTable(t *testing.T) {
	const otherBlock = "<!--remoting-->kept<!--/remoting-->"
	o := &options{docs: t.TempDir(), isSustained: true}
	pageFile := filepath.Join(o.docs, "performance.md")
	for name, text := range map[string]string{
		pageFile:        otherBlock + "<!--sustained--><!--/sustained-->",
		o.resultsFile(): `{} {"system":"raftmq","section":"sustained","level":128,"messages_per_second":9000,"server_cpu_us":90}`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if err := render(o, io.Discard); err != nil {
		t.Fatal(err)
	}
	page, _ := os.ReadFile(pageFile)
	for _, want := range []string{otherBlock, "| raftmq (1) | 9,000 | 90.0 |"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if _, err := os.Stat(filepath.Join(o.docs, chartFile)); err == nil {
		t.Error("the chart was replaced")
	}
}
