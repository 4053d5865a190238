package configcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
)

func TestInitFromRocketMQKeepsItsSettingsAndIsSafe(t *testing.T) {
	for _, tt := range []struct{ format, hours, store, want string }{
		{"hcl", "48", "/data/mq/store", "Shop /data/mq/raftmq a:48 b:48 a-1:48"},
		{"hcl", "48", "/usr/mq/store", "Shop /var/lib/raftmq a:48 b:48 a-1:48"},
		{"yaml", "96", "/tmp/store", "Shop /var/lib/raftmq a:48 b:96 a-1:48"},
	} {
		var files []string
		for _, own := range []string{"a\nfileReservedTime=48", "a\nbrokerId=1", "b\nfileReservedTime=" + tt.hours} {
			files = append(files, filepath.Join(t.TempDir(), "broker.conf"))
			text := "brokerClusterName=Shop\nnamesrvAddr=old:9876\nbindAddress=10.9.9.9\nstorePathRootDir=" + tt.store + "\nbrokerName=" + own
			if err := os.WriteFile(files[len(files)-1], []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		file := initFile(t, tt.format, "--from", strings.Join(files, ","), "--groups", "3", "--secure", "--open-clients", "--folders")
		c, err := config.Load(config.Source{File: config.FindFile(filepath.Join(filepath.Dir(file), foldersDir, "n0"))})
		if err != nil {
			t.Fatal(err)
		}
		got := c.Cluster + " " + c.DataDir
		for _, b := range c.Brokers {
			got += fmt.Sprint(" ", b.Name, ":", b.Store.Retention.Hours())
			if b.Store.WhenFull != "refuse" || len(b.Peers) != 3 || b.Listen == "10.9.9.9" {
				t.Errorf("broker group %+v", b)
			}
		}
		isOpenToApplications := c.TLS.PlainClients && c.Admin.AnonymousClients && c.AdminNeedsTLS()
		if got != tt.want || c.Bootstrap || len(c.Namesrv.Addrs) != 3 || !isOpenToApplications {
			t.Errorf("got %q, want %q, in:\n%s", got, tt.want, textOf(t, file))
		}
	}
}
