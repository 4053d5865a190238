package progress

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

func begin(name, file string) (*Tracker, *strings.Builder, error) {
	tracker, cmd, stderr := &Tracker{file: file}, &cobra.Command{Use: name}, &strings.Builder{}
	cmd.SetErr(stderr)
	return tracker, stderr, tracker.Begin(cmd)
}

func TestALongVerificationShowsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker, stderr, err := begin("verify", "")
		for done := range int64(5) {
			time.Sleep(interval / 2)
			tracker.Show("n0", done+1, 5)
		}
		lines := strings.Split(stderr.String(), "\n")
		if err != nil || len(lines) != 4 || !strings.HasPrefix(lines[0], "n0: checked 2") || !strings.Contains(lines[1], "--resume") {
			t.Errorf("%q, %v", lines, err)
		}
	})
}

func TestOnlyTheSameCommandContinuesTheSamePart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "progress")
	first, _, err := begin("verify", file)
	if err != nil || first.Save("n0", 7) != nil {
		t.Fatal(err)
	}
	if _, _, err := begin("compare", file); err == nil {
		t.Error("another command has accepted the file")
	}
	second, _, err := begin("verify", file)
	var at int
	if err != nil || second.Load("n1", &at) || !second.Load("n0", &at) || at != 7 {
		t.Fatalf("%d, %v", at, err)
	}
	if err := second.End(); err != nil {
		t.Fatal(err)
	}
	if third, _, err := begin("verify", file); err != nil || third.Load("n0", &at) {
		t.Errorf("a finished run is continued: %v", err)
	}
}

func TestOtherFilesAreRefused(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"backup.tar": "manifest.json\x00", "other.json": `{"parts": {}}`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(os.DevNull, filepath.Join(dir, "device")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"backup.tar", "other.json", "device", ".", "missing/progress"} {
		if _, _, err := begin("verify", filepath.Join(dir, name)); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
