//go:build unix && !darwin

package osproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Alive reports whether a process has a thread left. Linux shows it as a zombie once its main thread has ended, but it
// holds its locks and ports until the last one has.
func Alive(pid int) bool {
	if err := syscall.Kill(pid, 0); err != nil && !errors.Is(err, syscall.EPERM) { // EPERM: it is another user's
		return false
	}
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return os.IsNotExist(err) && !hasProc() // no /proc on this system: the signal has to do
	}
	has := func(line string) bool { return strings.Contains(string(b), "\n"+line) }
	return !has("State:\tX") && !(has("State:\tZ") && has("Threads:\t1\n"))
}

// HasPIDFile reports whether a process was started in dir with the given pid file. Links and renames give a directory
// several paths, so a pid file of the same base name counts if dir is the working directory of the process.
func HasPIDFile(pid int, file, dir string) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return !hasProc()
	}
	words := strings.Split(string(b), "\x00")
	if slices.Contains(words, file) {
		return true
	}
	sameName := func(word string) bool { return filepath.Base(word) == filepath.Base(file) }
	return slices.ContainsFunc(words, sameName) && sameDir(fmt.Sprintf("/proc/%d/cwd", pid), dir)
}

func hasProc() bool {
	_, err := os.Stat("/proc/self/stat")
	return err == nil
}
