package process

import (
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/memory"
)

// limitMemory makes the garbage collector respect nine tenths of the cgroup's memory limit, unless GOMEMLIMIT is set.
// It divides the lower of the two into shares.
func limitMemory(environ []string, logger hclog.Logger) memory.Shares {
	limit := MemoryLimit("self")
	if limit != math.MaxInt64 {
		limit = limit / 10 * 9
	}
	if text := invocation.EnvValue(environ, "GOMEMLIMIT"); text != "" {
		limit = min(limit, parseGoMemoryLimit(text))
	} else if limit != math.MaxInt64 {
		debug.SetMemoryLimit(limit)
	}
	if limit == math.MaxInt64 {
		return memory.Shares{}
	}
	logger.Info("memory limited", "budget", config.Bytes(limit))
	return memory.Divide(max(limit, budgetMin))
}

// budgetMin keeps the shares usable under a limit that is too low for a node anyway.
const budgetMin = 64 << 20

// parseGoMemoryLimit returns MaxInt64 for "off". The runtime does not start with an invalid value.
func parseGoMemoryLimit(text string) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	if n, err := config.ParseBytes(text); err == nil {
		return int64(n)
	}
	return math.MaxInt64
}

// fitMemory gives one of a process's members its part of the shares. The configured sizes stay upper bounds.
func fitMemory(o *broker.Options, shares memory.Shares, members int) {
	if o.Memory = shares; shares.Requests == nil {
		return
	}
	n := int64(max(members, 1))
	// The members share the memory for requests, but one whose broker group is stalled must leave some to the others.
	o.Limits.InFlightSize = min(o.Limits.InFlightSize, shares.Requests.Limit()/min(n, 2))
	o.Memory.Forwarded = memory.NewBudget(shares.Forwarded.Limit()/min(n, 2), shares.Forwarded)
	o.Raft.QueueBytesMax = min(o.Raft.QueueBytesMax, shares.RaftQueues/n)
	o.Raft.TailCacheBytes = min(o.Raft.TailCacheBytes, shares.TailCaches/n)
	o.Tier.CacheBytes = min(o.Tier.CacheBytes, shares.TierCaches/n)
}

// MemoryLimit is what the cgroups of a process allow it, by its id or "self"; MaxInt64 if they do not limit it.
func MemoryLimit(pid string) int64 { return cgroupMemory("/proc/"+pid+"/cgroup", "/sys/fs/cgroup") }

// cgroupMemory is the lowest memory limit (v1 or v2) on the paths of a process's cgroups, MaxInt64 if there is none.
func cgroupMemory(self, root string) int64 {
	lowest := int64(math.MaxInt64)
	b, _ := os.ReadFile(self) // without it there is no limit
	for line := range strings.Lines(string(b)) {
		switch fields := strings.SplitN(strings.TrimSpace(line), ":", 3); {
		case len(fields) < 3:
		case fields[1] == "":
			lowest = min(lowest, lowestOnPath(root, fields[2], "memory.max"))
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			lowest = min(lowest, lowestOnPath(root+"/memory", fields[2], "memory.limit_in_bytes"))
		}
	}
	return lowest
}

// lowestOnPath reads a limit in a cgroup and its ancestors. In a container, root itself is the container's cgroup.
func lowestOnPath(root, path, file string) int64 {
	const unlimited = 1 << 62 // v1 writes a number near MaxInt64, and v2 "max"
	lowest := int64(math.MaxInt64)
	for path = strings.Trim(path, "/"); ; path = path[:max(strings.LastIndexByte(path, '/'), 0)] {
		if b, err := os.ReadFile(root + "/" + path + "/" + file); err == nil {
			if n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64); err == nil && n < unlimited {
				lowest = min(lowest, n)
			}
		}
		if path == "" {
			return lowest
		}
	}
}
