package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// A process in a container says that its id is 1. There may be several of them, and the first process of the machine
// has that id, too.
func TestAProcessInAContainer(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	boot := time.Now().Add(-time.Hour).Truncate(time.Second)
	write("stat", fmt.Sprintf("btime %d\n", boot.Unix()))
	for _, p := range []struct {
		pid, network int
		name, ids    string
		after        time.Duration // the machine started
	}{
		{1, 7, "systemd", "1", 0},
		{300, 7, "raftmq", "300", time.Minute}, // this one
		{400, 7, "raftmq", "400", 2 * time.Minute},
		{500, 8, "raftmq", "500\t1", 10 * time.Minute},
		{600, 9, "raftmq", "600\t1", 20 * time.Minute},
		{700, 7, "sleep", "700\t1", 30 * time.Minute},
	} {
		dir := fmt.Sprint(p.pid)
		write(dir+"/comm", p.name+"\n")
		write(dir+"/status", "Name:\t"+p.name+"\nNSpid:\t"+p.ids+"\n")
		write(dir+"/stat", fmt.Sprintf("%d (%s) S 1 1 1 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 %d 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n", p.pid, p.name, int(p.after.Seconds())*100))
		if err := os.Mkdir(filepath.Join(root, dir, "ns"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(fmt.Sprintf("net:[%d]", p.network), filepath.Join(root, dir, "ns", "net")); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("300", filepath.Join(root, "self")); err != nil {
		t.Fatal(err)
	}
	proc, err := procfs.NewFS(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		pid     int
		started time.Duration
		want    int
		apart   bool
	}{
		{400, 2 * time.Minute, 400, false},
		{1, 10 * time.Minute, 500, true},
		{1, 20*time.Minute + 300*time.Millisecond, 600, true},
		{1, 30 * time.Minute, 0, true}, // of another machine, or this user may not see it
	} {
		if id, apart := here(proc, c.pid, boot.Add(c.started)); id != c.want || apart != c.apart {
			t.Errorf("%d, started after %v: is %d here, in another network: %v", c.pid, c.started, id, apart)
		}
	}
}
