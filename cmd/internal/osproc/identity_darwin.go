package osproc

import (
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// zombie is SZOMB of sys/proc.h.
const zombie = 5

// Alive reports whether a process exists and is not a zombie.
func Alive(pid int) bool {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	return err == nil && int(info.Proc.P_pid) == pid && info.Proc.P_stat != zombie
}

// HasPIDFile reports whether a process was started with the given pid file, by any path that still leads to it.
func HasPIDFile(pid int, file, _ string) bool {
	// The result is the number of arguments in four bytes, then the program, the arguments and the environment, each ended
	// by a zero byte.
	b, err := unix.SysctlRaw("kern.procargs2", pid)
	if err != nil || len(b) < 4 {
		return false
	}
	return slices.ContainsFunc(strings.Split(string(b[4:]), "\x00"), func(word string) bool {
		return filepath.IsAbs(word) && filepath.Base(word) == filepath.Base(file) && sameDir(filepath.Dir(word), filepath.Dir(file))
	})
}
