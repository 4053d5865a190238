package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/test/harness"
)

// TestDevKnowsItsProcessesByEveryPath: a directory is reached through a link, is moved, has characters that mean
// something in a pattern; dev down finds what runs there, or removes nothing.
func TestDevKnowsItsProcessesByEveryPath(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts processes")
	}
	for _, tt := range []struct {
		name  string
		other func(t *testing.T, dir string) string // another path of the cluster in dir
		code  int
	}{
		{"through a link", func(t *testing.T, dir string) string {
			link := filepath.Join(t.TempDir(), "link")
			if err := os.Symlink(dir, link); err != nil {
				t.Fatal(err)
			}
			return link
		}, 0},
		{"moved", func(t *testing.T, dir string) string {
			if err := os.Rename(dir, dir+".moved"); err != nil {
				t.Fatal(err)
			}
			return dir + ".moved"
		}, 0},
		{"without its pid files", func(t *testing.T, dir string) string {
			if err := os.RemoveAll(filepath.Join(dir, "run")); err != nil {
				t.Fatal(err)
			}
			return dir
		}, command.ExitFailed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "dev[1]")
			harness.MustRun(t, "dev", "up", "--nodes", "1", "--no-supervise", "--dir", dir, "--port-base", fmt.Sprint(harness.FreeBase(t)))
			d, err := dev.Find(dir)
			if err != nil {
				t.Fatal(err)
			}
			pids := []int{d.PID("n0"), d.PID(dev.Namesrv)}
			t.Cleanup(func() {
				for _, pid := range pids {
					if pid > 1 && dev.Alive(pid) {
						syscall.Kill(pid, syscall.SIGKILL)
					}
				}
			})
			other := tt.other(t, dir)
			r := harness.Run(t, "dev", "down", "--wipe", "--dir", other)
			if r.Code != tt.code {
				t.Errorf("dev down: %+v", r)
			}
			if _, err := os.Stat(filepath.Join(other, "n0")); (err == nil) != (tt.code != 0) {
				t.Errorf("the data after code %d: %v", r.Code, err)
			}
			for _, pid := range pids {
				if r.Code == 0 && dev.Alive(pid) {
					t.Errorf("process %d still runs, and dev down says %q", pid, r.Stdout)
				}
			}
		})
	}
}

// TestARefusedStartLeavesThePidFile: a node that runs already is refused, be it that its ports are taken or, after
// these were changed, its directory.
func TestARefusedStartLeavesThePidFile(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts processes")
	}
	dir, base := filepath.Join(t.TempDir(), "dev"), harness.FreeBase(t)
	harness.MustRun(t, "dev", "up", "--nodes", "1", "--no-supervise", "--dir", dir, "--port-base", fmt.Sprint(base))
	t.Cleanup(func() { raftmq(t, nil, "dev", "down", "--dir", dir) })
	d, err := dev.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(d.ConfigFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, ports := range []string{"the same", "others"} {
		if ports == "others" {
			moved := string(text)
			for from, to := range map[int]int{3: 53, 4: 54, 5: 55, 99: 59} { // Raft, client, admin and gRPC port of n0
				moved = strings.ReplaceAll(moved, fmt.Sprintf(":%d\"", base+from), fmt.Sprintf(":%d\"", base+to))
			}
			if err := os.WriteFile(d.ConfigFile, []byte(moved), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r := harness.Run(t, d.CommandLine("n0")...)
		if after := d.PID("n0"); r.Code != command.ExitFailed || after == 0 {
			t.Errorf("a second start on %s ports ends with %d; the pid file names %d\n%s", ports, r.Code, after, r.Stderr)
		}
	}
	if err := os.WriteFile(d.ConfigFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
}
