package debug

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// raftmq runs a command of this package in the test's process.
var raftmq = commandtest.Family(New).Run

// writeLog makes a member's directory whose log has a record for each letter, in segments of segmentBytes.
func writeLog(t *testing.T, group byte, segmentBytes int64, letters string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	l, err := commitlog.Open(commitlog.Options{FS: vfs.OS(), Dir: filepath.Join(dir, commitlogDir), Group: commitlog.UUID{group},
		Instance: commitlog.UUID{1}, SegmentBytes: segmentBytes, ReserveBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	for i, letter := range []byte(letters) {
		// Type 1 is opaque to the log, so the data need not be a batch.
		e := commitlog.Entry{Index: offset.Index(i + 1), Term: 1, Type: 1, Data: bytes.Repeat([]byte{letter}, 10_000)}
		if err := l.Append([]commitlog.Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLogsAreComparedByteByByte(t *testing.T) {
	long := strings.Repeat("abcdefgh", 40) // over 3 MiB: several chunks and segments
	var (
		whole   = writeLog(t, 1, 1<<20, long)
		shorter = writeLog(t, 1, 2<<20, long[:200]) // other segments, an earlier end
		other   = writeLog(t, 1, 1<<20, long[:250]+"X"+long[251:])
		foreign = writeLog(t, 2, 1<<20, long)
	)
	for _, test := range []struct {
		name string
		dirs []string
		code int
		says string
	}{
		{"equal, one of them shorter", []string{whole, shorter}, 0, "equal from position 0 to 2008000, 2008000 bytes"},
		{"a record differs behind the end of the shorter one", []string{shorter, other}, 0, "equal from position 0 to 2008000"},
		{"a record differs", []string{whole, shorter, other}, command.ExitUnhealthy, "differ at position 2510000"},
		{"another group", []string{whole, foreign}, command.ExitUsage, "the other directories belong to another broker group"},
		{"one directory", []string{whole}, command.ExitUsage, "at least two members"},
		{"no member", []string{t.TempDir(), whole}, command.ExitFailed, "no member directory"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := raftmq(t, nil, append([]string{"debug", "compare"}, test.dirs...)...)
			if r.Code != test.code || !strings.Contains(r.Stdout+r.Stderr, test.says) {
				t.Errorf("exit code %d, want %d with %q:\n%s%s", r.Code, test.code, test.says, r.Stdout, r.Stderr)
			}
		})
	}
}

func TestAnInterruptedComparisonContinues(t *testing.T) {
	long := strings.Repeat("abcdefgh", 40)
	whole, other := writeLog(t, 1, 1<<20, long), writeLog(t, 1, 1<<20, long[:250]+"X"+long[251:])
	file := filepath.Join(t.TempDir(), "progress")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 3 { // each run verifies one entry
		var said strings.Builder
		root := &cobra.Command{Use: "raftmq"}
		root.AddCommand(New(command.Environment{}))
		root.SetArgs([]string{"debug", "compare", "--resume", file, whole, other})
		root.SetOut(&said)
		root.SetErr(&said)
		if err := root.ExecuteContext(ended); !errors.Is(err, context.Canceled) {
			t.Fatalf("%v: %s", err, &said)
		}
	}
	if saved, err := os.ReadFile(file); err != nil || !bytes.Contains(saved, []byte(":4}")) {
		t.Fatalf("after three entries, the progress is %s, %v", saved, err)
	}
	r := raftmq(t, nil, "debug", "compare", "--resume", file, whole, other)
	if _, err := os.Stat(file); err == nil || !strings.Contains(r.Stderr, "continuing") || !strings.Contains(r.Stdout, "differ at position 2510000") {
		t.Errorf("%+v; the file of the progress: %v", r, err)
	}
}
