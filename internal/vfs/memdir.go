package vfs

import "os"

const sharedMemory = "/dev/shm"

// testingT is the part of testing.TB that creates and removes directories.
type testingT interface {
	TempDir() string
	Cleanup(remove func())
}

// MemDir makes a directory of the real file system for what stands beside a Mem in a test: the files that bbolt opens
// itself, and syncs at each commit. It lies in memory where the system has a place for that, and is removed when the
// test ends.
func MemDir(t testingT) string {
	dir, err := os.MkdirTemp(sharedMemory, "raftmq-*")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// LargeMemDir is MemDir for the whole data of brokers that run in real time. It returns t.TempDir() if there is too
// little room in memory.
//
// While one fsync takes over a second, a member refuses proposals and stops its Raft traffic, whatever its timeouts
// are. A disk that other tests share can be that slow.
func LargeMemDir(t testingT) string {
	const bytesNeeded = 4 << 30
	if _, free, err := OS().Usage(sharedMemory); err != nil || free < bytesNeeded {
		return t.TempDir()
	}
	return MemDir(t)
}
