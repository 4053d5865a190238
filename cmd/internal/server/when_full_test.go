package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/vfs"
)

func TestOnlyNewDataKeepsUnreadMessagesByDefault(t *testing.T) {
	for name, tt := range map[string]struct {
		existing, ephemeral bool
		flags, want         []string // of successive starts
	}{
		"new data":                   {flags: []string{"", "", "delete", ""}, want: []string{"refuse", "refuse", "delete", "refuse"}},
		"data of an earlier release": {existing: true, flags: []string{"", "refuse", ""}, want: []string{"delete", "refuse", "delete"}},
		"ephemeral":                  {ephemeral: true, flags: []string{"", "refuse"}, want: []string{"delete", "refuse"}},
	} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir()
			for i, flag := range tt.flags {
				if tt.existing || i > 0 {
					if err := os.MkdirAll(filepath.Join(data, "n0", brokerName), 0o750); err != nil {
						t.Fatal(err)
					}
				}
				o := &serverCommand{host: "127.0.0.1", namesrvPort: 9876, clientPort: 10911, raftPort: 40911, adminPort: 8082,
					whenFull: flag, ephemeral: tt.ephemeral}
				o.settings.Env = command.Environment{Environ: []string{"RAFTMQ_DATA_DIR=" + data}}
				c, err := o.load(&cobra.Command{}, o.base())
				if err != nil {
					t.Fatal(err)
				}
				if got := c.Brokers[0].Store.WhenFull; got != tt.want[i] {
					t.Errorf("start %d: when_full is %s, want %s", i, got, tt.want[i])
				}
			}
		})
	}
}

func TestANewDataDirectoryOutlastsAPowerCut(t *testing.T) {
	const dir = "/home/raftmq-data/n0"
	disk := vfs.NewMem()
	if err := vfs.MakeDir(disk, dir); err != nil {
		t.Fatal(err)
	}
	if _, err := disk.CrashClone(nil).Stat(dir); err != nil {
		t.Error(err)
	}
}
