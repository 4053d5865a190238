package console

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// A person opens two reports of raftmq bench, reads and compares them. A file that is none is named, and what stands in
// reports stays text.
func TestBenchReportsAreOpened(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	dir := t.TempDir()
	files := []string{}
	for _, label := range []string{markup, formula} {
		file := filepath.Join(dir, string(rune('a'+len(files)))+".json")
		cluster.must(t, "bench", "produce", "--duration", "3s", "--warmup", "0s", "--rate", "50", "--label", label, "--out", file, "--no-progress")
		files = append(files, file)
	}
	none := filepath.Join(dir, bold[1:2]+"none.json")
	if err := os.WriteFile(none, []byte("RUN,METRIC"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/bench")
	choose := func(files ...string) {
		t.Helper()
		p.do(chromedp.SetUploadFiles(chromedp.CSS(`input[type="file"]`), files))
	}
	choose(files...)
	p.reads(formula+" compared with "+markup, "Messages/s", "was", "Throughput: produce", "Latency: produce", "raftmq bench compare a.json b.json")
	choose(files[0], none)
	p.reads(filepath.Base(none)+" is not a JSON report. Create one with: raftmq bench … --out report.json", markup)
}
