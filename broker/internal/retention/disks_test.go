package retention

import (
	"testing"
	"time"
)

func TestShortage(t *testing.T) {
	needed := func(free int64, others ...int64) []disk {
		return []disk{{needed: true, free: free, reserve: 50, otherLogs: others}}
	}
	for _, tt := range []struct {
		name    string
		freeMin int64
		disks   []disk
		waited  time.Duration
		want    shortage
	}{
		{"a full disk", 50, needed(10), 0, majorityShortage},
		{"no minimum", 0, needed(-10), 0, noShortage},
		{"a minimum above the size of the disk takes nothing", 1 << 40, needed(100), 0, noShortage},
		{"nor does one that the disk would not reach without the log", 721, needed(100), 0, noShortage},
		{"one that it would reach does", 720, needed(100), 0, majorityShortage},
		{"and one that it would reach without all logs", 721, needed(100, 1), 0, majorityShortage},
		{"whatever the minimum, sends are not refused for messages that may go", 1 << 40, needed(99), 0, majorityShortage},
		{"unknown free space takes nothing", 50, nil, 0, noShortage},
		{"a disk that no commit needs", 50, append(needed(100), disk{free: 10}), 0, minorityShortage},
		{"a larger log frees the first interval", 300, needed(200, 621), 0, noShortage},
		{"but not the second", 300, needed(199, 621), 0, majorityShortage},
		{"a much larger log frees all", 300, needed(0, 2000, 1000), 0, noShortage},
		{"or else the next one", 300, needed(0, 2000, 1000), turnTime, noShortage},
		{"or else this one", 300, needed(0, 2000, 1000), 2 * turnTime, majorityShortage},
	} {
		if _, ours := (Limits{free: tt.freeMin, between: 100}).shortage(&LogView{next: 620, disks: tt.disks}, tt.waited); ours != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, ours, tt.want)
		}
	}
}
