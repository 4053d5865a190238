package osproc

import (
	"fmt"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
)

// ReleaseStartupMemory gives back the garbage of the start, and unmaps the pages of the program's code and constants.
// Initializing all packages has touched most of those, and a proxy needs few again. The kernel maps these back from
// its page cache.
func ReleaseStartupMemory() {
	smaps, _ := os.ReadFile("/proc/self/smaps") // without it, the pages stay
	mappings := unchangedMappings(string(smaps), reflect.ValueOf(ReleaseStartupMemory).Pointer())
	debug.FreeOSMemory()
	for _, m := range mappings {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, m.first, m.end-m.first, syscall.MADV_DONTNEED)
	}
}

// mapping is a range of addresses that shows a file.
type mapping struct {
	first, end uintptr
	file       string // its device and inode
}

// unchangedMappings returns the read-only mappings of the file that contains the address code. It leaves out those
// with pages that differ from the file, as after relocations or breakpoints, because the changes would be lost.
func unchangedMappings(smaps string, code uintptr) (unchanged []mapping) {
	var m mapping
	var program string
	var isReadOnly bool
	for line := range strings.Lines(smaps) {
		switch f := strings.Fields(line); {
		case len(f) >= 5 && !strings.HasSuffix(f[0], ":"):
			_, err := fmt.Sscanf(f[0], "%x-%x", &m.first, &m.end)
			m.file, isReadOnly = f[3]+" "+f[4], err == nil && f[4] != "0" && !strings.Contains(f[1], "w")
			if m.first <= code && code < m.end {
				program = m.file
			}
		case len(f) < 2:
		case f[0] == "Anonymous:" && f[1] == "0" && isReadOnly:
			unchanged = append(unchanged, m)
		case f[0] == "Swap:" && f[1] != "0":
			unchanged = slices.DeleteFunc(unchanged, func(other mapping) bool { return other == m })
		}
	}
	return slices.DeleteFunc(unchanged, func(m mapping) bool { return m.file != program })
}
