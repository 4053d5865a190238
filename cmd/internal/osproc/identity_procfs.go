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

// Alive reports whether a process exists and is not a zombie.
func Alive(pid int) bool {
	if err := syscall.Kill(pid, 0); err != nil && !errors.Is(err, syscall.EPERM) { // EPERM: it is another user's
		return false
	}
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return os.IsNotExist(err) && !hasProc() // no /proc on this system: the signal has to do
	}
	_, state, _ := strings.Cut(string(b), ") ")
	return !strings.HasPrefix(state, "Z") && !strings.HasPrefix(state, "X")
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
