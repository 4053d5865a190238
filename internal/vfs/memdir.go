package vfs

import "os"

// MemDir makes a directory of the real file system for what stands beside a Mem in a test: the files that bbolt opens itself, and syncs at each commit. It lies in
// memory where the system has a place for that, and is removed when the test ends.
func MemDir(t interface {
	TempDir() string
	Cleanup(remove func())
}) string {
	dir, err := os.MkdirTemp("/dev/shm", "raftmq-*")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
