package benchcmd

import (
	"runtime/debug"

	"github.com/prometheus/procfs"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
)

const (
	// heapGrowthPercent makes garbage collections rare in the mixed workload, where each scans the stacks of all
	// consumers and delays their messages. The small heaps of other workloads stay small.
	heapGrowthPercent = 1500
	// assumedMemory applies if the operating system does not say how much is available.
	assumedMemory = 8 << 30
)

// collectRarely trades up to half of the available memory for fewer garbage collections, until restore is called.
// GOGC and GOMEMLIMIT take precedence.
func collectRarely(environ []string) (restore func()) {
	if invocation.EnvValue(environ, "GOGC") != "" {
		return func() {}
	}
	percent, limit := debug.SetGCPercent(heapGrowthPercent), debug.SetMemoryLimit(-1)
	if invocation.EnvValue(environ, "GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(min(availableMemory(), process.MemoryLimit("self")) / 2)
	}
	return func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	}
}

func availableMemory() int64 {
	if fs, err := procfs.NewDefaultFS(); err == nil {
		if info, err := fs.Meminfo(); err == nil && info.MemAvailableBytes != nil {
			return int64(*info.MemAvailableBytes)
		}
	}
	return assumedMemory
}
