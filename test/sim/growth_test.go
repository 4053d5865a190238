package sim

import (
	"path"
	"testing"
	"time"
)

// The small initial size reaches the log through the broker's wrappers of the file system. Otherwise no history would
// exercise the growth of segments.
func TestSegmentsStartSmall(t *testing.T) {
	bubble(t, func(t *testing.T, c *Cluster) {
		c.SendFor(time.Second)
		dir := path.Join(dataDir, "commitlog")
		mem := c.member(c.Leader()).files.mem
		first, err := mem.Stat(path.Join(dir, "00000000000000000000"))
		if err != nil {
			t.Fatal(err)
		}
		if first.Size() >= growingSegmentBytes {
			t.Errorf("the first segment has the full size: %d bytes", first.Size())
		}
	}, Growing(true))
}
