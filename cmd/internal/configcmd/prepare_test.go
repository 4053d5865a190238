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
	outside, h := filepath.Join(t.TempDir(), "token"), toServiceUser(t)
	err = errors.Join(os.Chmod(dir, 0o700), os.Chmod(file, 0o600), os.Rename(c.Admin.TokenFile, outside), os.Symlink(outside, c.Admin.TokenFile),
		h.giveFiles(file, &c.Config), h.giveDataDir(dir+"/volume/data", file), h.giveDataDir(dir+"/volume", file))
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

const serviceUser = 10911

func toServiceUser(t *testing.T) handover {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	return handover{uid: serviceUser, gid: serviceUser}
}

func TestTheServiceUserCannotChooseADirectoryForRootToCreate(t *testing.T) {
	for name, weaken := range map[string]func(dir string) error{
		"owns the directory":    func(dir string) error { return os.Chown(dir, serviceUser, -1) },
		"owns the cluster file": func(dir string) error { return os.Chown(dir+"/cluster.hcl", serviceUser, -1) },
		"owns node.env":         func(dir string) error { return os.Chown(dir+"/node.env", serviceUser, -1) },
		"its group may write":   func(dir string) error { return errors.Join(os.Chown(dir, 0, serviceUser), os.Chmod(dir, 0o770)) },
		"all may write":         func(dir string) error { return os.Chmod(dir+"/cluster.hcl", 0o666) },
	} {
		h, dir, data := toServiceUser(t), t.TempDir(), filepath.Join(t.TempDir(), "data")
		if err := errors.Join(os.WriteFile(dir+"/cluster.hcl", nil, 0o644), os.WriteFile(dir+"/node.env", nil, 0o644), weaken(dir)); err != nil {
			t.Fatal(err)
		}
		refusal := h.giveDataDir(data, dir+"/cluster.hcl")
		if _, err := os.Stat(data); refusal == nil || err == nil {
			t.Errorf("%s: the refusal is %v, and the directory exists: %t", name, refusal, err == nil)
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
