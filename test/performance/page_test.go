package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// interrupted is a results file whose run was cut short. Two of its samples are of JVMs that were not warm.
const interrupted = `{"version":"raftmq"}
{"round":1,"system":"raftmq","section":"remoting","level":1,"messages_per_second":1000}
{"round":2,"system":"raftmq","section":"remoting","level":1,"messages_per_second":12345}
{"round":2,"system":"RocketMQ, replicated","section":"remoting","level":1,"messages_per_second":100,"compiling_share":0.11}
{"round":3,"system":"raftmq","section":"remoting","level":1,"messages_per_second":2000}
{"round":3,"system":"RocketMQ, replicated","section":"remoting","level":1,"messages_per_second":4000,"failed_share":0.5}
{"round":3,"system":"RocketMQ, replicated","section":"remoting","level":16,"messages_per_second":5000,"compiling_share":0.5}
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
}

// completeRun returns a results file in which each figure of the READMEs is 1,230.
func completeRun(head setting) string {
	var text strings.Builder
	lines := json.NewEncoder(&text)
	lines.Encode(head)
	for _, system := range compared {
		for _, h := range headlines {
			lines.Encode(sample{System: system, Section: h.section, Level: h.level, Rate: 1234, P99: 1234})
		}
	}
	return text.String()
}

func TestWhatARunWrites(t *testing.T) {
	const page, results = "docs/performance.md", "docs/" + resultsFile
	files := []string{page, results, "README.md", "README.zh-CN.md"}
	head := setting{Version: "raftmq 9.9.9 (commit 0)"}
	for _, tt := range []struct {
		name, results, wantError string
		wantChanged              []string
	}{
		{"a complete run writes all tables", completeRun(head), "", files},
		{"a run with -allow-busy writes nothing", completeRun(setting{Unchecked: true}), "", nil},
		{"the READMEs get no empty cell", interrupted, "the READMEs are unchanged", []string{page, results}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			for _, name := range files {
				write(t, filepath.Join(root, name), read(t, filepath.Join("../..", name)))
			}
			write(t, filepath.Join(root, "run"), tt.results)

			err := render(filepath.Join(root, "run"), filepath.Join(root, "docs"), io.Discard)
			if (err == nil) != (tt.wantError == "") || !strings.Contains(fmt.Sprint(err), tt.wantError) {
				t.Errorf("got the error %v, want %q", err, tt.wantError)
			}
			for _, name := range files {
				text := read(t, filepath.Join(root, name))
				changed := text != read(t, filepath.Join("../..", name))
				if changed != slices.Contains(tt.wantChanged, name) {
					t.Errorf("%s: changed is %v", name, changed)
				}
				if changed && strings.HasPrefix(name, "README") && strings.Count(text, "| 1,230 | 1,230 | 1,230 |") != len(headlines) {
					t.Errorf("%s lacks figures:\n%s", name, text)
				}
			}
		})
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
}
