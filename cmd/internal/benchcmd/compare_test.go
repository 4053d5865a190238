package benchcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/bench"
)

func TestASideIsAReportOrADirectoryOfThem(t *testing.T) {
	var report strings.Builder
	err := (&bench.Report{Format: bench.FormatVersion, Runs: []bench.Run{{Streams: []bench.Stream{{}}}}}).WriteJSON(&report)
	if err != nil {
		t.Fatal(err)
	}
	for want, files := range map[string]map[string]string{
		"2 <nil>":            {"1.json": report.String(), "2.JSON": report.String(), "1.html": "<html>", "._1.json": "\x00"},
		"has no JSON report": {"1.html": "<html>"},
		"2.json: ":           {"1.json": report.String(), "2.json": "{"},
	} {
		dir := t.TempDir()
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		reports, err := readSide(dir)
		if got := fmt.Sprint(len(reports), " ", err); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
