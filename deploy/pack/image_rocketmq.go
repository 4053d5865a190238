package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The user and the home directory of apache/rocketmq.
const (
	rocketMQUser = 3000
	rocketMQHome = "home/rocketmq/"
)

// rocketMQImage makes the image for compose files that were written for apache/rocketmq.
func (r *release) rocketMQImage(stages []stage) error {
	return r.image("raftmq-rocketmq", "deploy/rocketmq/Dockerfile", stages, func(arch string) ([]entry, error) {
		root := filepath.Join(r.work, "rootfs_"+arch)
		if _, err := r.output("sh", "deploy/rocketmq/rootfs.sh", root, arch); err != nil {
			return nil, err
		}
		return rootEntries(os.DirFS(root))
	})
}

// rootEntries returns the directories, files and links of a root file system. Its user owns only the home directory.
func rootEntries(root fs.FS) (entries []entry, err error) {
	err = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		e := entry{name: name, mode: int64(info.Mode().Perm())}
		switch d.Type() {
		case fs.ModeDir:
			e.name += "/"
		case fs.ModeSymlink:
			e.link, err = fs.ReadLink(root, name)
		default:
			e.data, err = fs.ReadFile(root, name)
		}
		if info.Mode()&fs.ModeSticky != 0 {
			e.mode |= 0o1000
		}
		if strings.HasPrefix(e.name, rocketMQHome) {
			e.owner = rocketMQUser
		}
		entries = append(entries, e)
		return err
	})
	return entries, err
}
