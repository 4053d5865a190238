//go:build unix

package configcmd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/config"
)

func TestOnlyNamedSecretsAndEmptyDirectoriesAreHandedOver(t *testing.T) {
	file := initFile(t, "yaml", "--secure")
	dir := filepath.Dir(file)
	c, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatal(err)
	}
	outside, h := filepath.Join(t.TempDir(), "token"), handover{uid: os.Getuid(), gid: os.Getgid()}
	err = errors.Join(os.Rename(c.Admin.TokenFile, outside), os.Symlink(outside, c.Admin.TokenFile),
		h.giveFiles(file, &c.Config), h.giveDataDir(dir+"/volume/data"), h.giveDataDir(dir+"/volume"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{
		"raft.secret": true, "tls/n1.key": true, "tls/namesrv.key": true, "volume/data": true, "tls/ca.key": false, "admin.token": false, "volume": false,
	} {
		if slices.Contains(h.Paths, filepath.Join(dir, name)) != want {
			t.Errorf("%s is handed over: %t", name, !want)
		}
	}
}

func TestVolumeOf(t *testing.T) {
	const table = "/dev/a / ext4\n#/dev/b /srv xfs\n/dev/c /data/ xfs\n/dev/d /data/my\\040mq xfs\n/dev/e none swap\n"
	for dir, want := range map[string]string{"/srv/mq": "", "/database": "", "/data": "/data", "/data/my mq/raftmq": "/data/my mq"} {
		if got := volumeOf(dir, table); got != want {
			t.Errorf("%s is on %q, want %q", dir, got, want)
		}
	}
}
