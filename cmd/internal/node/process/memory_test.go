package process

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/memory"
)

func TestCgroupMemory(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("self", "0::/a/b\n")
	write("a/b/memory.max", "max\n")
	if got := cgroupMemory(filepath.Join(root, "self"), root); got != 1<<63-1 {
		t.Errorf("no limit: %d", got)
	}
	write("a/memory.max", "104857600\n")
	if got := cgroupMemory(filepath.Join(root, "self"), root); got != 100<<20 {
		t.Errorf("limit of the parent: %d", got)
	}
	write("v1", "4:memory:/docker/c\n1:cpu:/other\n0::/\n")
	write("memory/docker/c/memory.limit_in_bytes", "9223372036854771712\n")
	if got := cgroupMemory(filepath.Join(root, "v1"), root); got != 1<<63-1 {
		t.Errorf("v1 without a limit: %d", got)
	}
	write("memory/memory.limit_in_bytes", "1073741824\n")
	if got := cgroupMemory(filepath.Join(root, "v1"), root); got != 1<<30 {
		t.Errorf("v1, limit of the container: %d", got)
	}
	if got := cgroupMemory(filepath.Join(root, "none"), root); got != 1<<63-1 {
		t.Errorf("no cgroup: %d", got)
	}
}

func TestGoMemoryLimit(t *testing.T) {
	for text, want := range map[string]int64{"921MiB": 921 << 20, "1073741824": 1 << 30, "4096B": 4096, "off": 1<<63 - 1} {
		if got := parseGoMemoryLimit(text); got != want {
			t.Errorf("%s is %d", text, got)
		}
	}
}

func TestConfiguredSizesAreUpperBounds(t *testing.T) {
	for shares, want := range map[memory.Shares][4]int64{
		{}:                     {256, 64, 32, 80},
		memory.Divide(1 << 40): {256, 64, 32, 80},
		memory.Divide(1 << 30): {64, 32, 16, 16},
	} {
		var o broker.Options
		o.Limits.InFlightSize, o.Raft.QueueBytesMax, o.Raft.TailCacheBytes, o.Tier.CacheBytes = 256<<20, 64<<20, 32<<20, 80<<20
		fitMemory(&o, shares, 4)
		if got := [4]int64{o.Limits.InFlightSize >> 20, o.Raft.QueueBytesMax >> 20, o.Raft.TailCacheBytes >> 20, o.Tier.CacheBytes >> 20}; got != want {
			t.Errorf("got %v MiB, want %v", got, want)
		}
	}
}

func TestAStalledMemberLeavesMemoryForForwardedRequests(t *testing.T) {
	shares := memory.Divide(1 << 30)
	var stalled, other broker.Options
	fitMemory(&stalled, shares, 3)
	fitMemory(&other, shares, 3)
	for !stalled.Memory.Forwarded.Spent() {
		stalled.Memory.Forwarded.Add(64 << 10)
	}
	if b := other.Memory.Forwarded; b.Spent() || !b.TryReserve(4<<20) {
		t.Errorf("one member holds %d of %d bytes, and another must wait", shares.Forwarded.Used(), shares.Forwarded.Limit())
	}
}
