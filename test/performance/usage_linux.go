package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// usage is what a system has used up to a time.
type usage struct {
	at                   time.Time
	cpu                  map[int]float64 // µs, by process
	compiling            float64         // µs, of the compiler threads of JVMs
	memory, bytesWritten float64         // bytes
	diskWrites           float64         // of the whole disk; 0 if the file system has no single one
}

func usageOf(s *system) usage {
	u := usage{at: time.Now(), cpu: map[int]float64{}}
	var dir unix.Stat_t
	if unix.Stat(s.dir, &dir) == nil {
		u.diskWrites = findNumber(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(dir.Dev), unix.Minor(dir.Dev)), `(?:\d+\s+){4}(\d+)`)
	}
	for ; s != nil; s = s.backend {
		for _, pid := range processes(s.name) {
			u.addProcess(pid)
		}
	}
	return u
}

// addProcess adds nothing for a process that has ended.
func (u *usage) addProcess(pid int) {
	dir := fmt.Sprint("/proc/", pid)
	_, u.cpu[pid] = readStat(dir + "/stat")
	u.memory += 1024 * findNumber(dir+"/status", `RssAnon:\s*(\d+)`)
	u.bytesWritten += findNumber(dir+"/io", `\nwrite_bytes: (\d+)`)
	threads, _ := filepath.Glob(dir + "/task/*/stat")
	for _, file := range threads {
		if name, micros := readStat(file); strings.Contains(name, "CompilerThre") {
			u.compiling += micros
		}
	}
}

// setCost fills in what a system has used for so many messages.
func (x *sample) setCost(before, after usage, messages float64) {
	var total, busiest float64
	for pid, micros := range after.cpu {
		used := max(0, micros-before.cpu[pid])
		total, busiest = total+used, max(busiest, used)
	}
	seconds := after.at.Sub(before.at).Seconds()
	messages = max(1, messages)
	x.CPU, x.BusiestCPU, x.Cores = total/messages, busiest/messages, total/1e6/seconds
	x.Compiling = (after.compiling - before.compiling) / max(1, total)
	x.Written = (after.bytesWritten - before.bytesWritten) / (1 << 20) / seconds
	x.DiskWrites = (after.diskWrites - before.diskWrites) / seconds
}

// findNumber is like find, and returns 0 without a match.
func findNumber(file, pattern string) float64 {
	n, _ := strconv.ParseFloat(find(file, pattern), 64)
	return n
}

// readStat returns the name of a process or thread, and its user and system time; nothing if it has ended.
func readStat(file string) (name string, micros float64) {
	const microsPerTick = 10_000
	stat, _ := os.ReadFile(file)
	nameEnd := bytes.LastIndexByte(stat, ')')
	fields := strings.Fields(string(stat[nameEnd+1:]))
	if len(fields) <= 12 {
		return "", 0
	}
	user, _ := strconv.ParseFloat(fields[11], 64)
	kernel, _ := strconv.ParseFloat(fields[12], 64)
	return string(stat[bytes.IndexByte(stat, '(')+1 : nameEnd]), (user + kernel) * microsPerTick
}
