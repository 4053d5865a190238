package harness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/internal/vfs"
)

// Must ends the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Missing skips a test that lacks a tool, or fails it if REQUIRE is set.
func Missing(t testing.TB, why ...any) {
	t.Helper()
	if os.Getenv("REQUIRE") != "" {
		t.Fatal(why...)
	}
	t.Skip(why...)
}

// DataDir returns a directory for the data of servers, in memory if possible. vfs.LargeMemDir gives the reason.
func DataDir(t testing.TB) string { return vfs.LargeMemDir(t) }

// WriteFile writes a file that only its owner can read, and returns its path.
func WriteFile(t testing.TB, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	Must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}
