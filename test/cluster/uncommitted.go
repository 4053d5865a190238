//go:build linux

package cluster

import (
	"context"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// commitIndex returns the highest commit index of the nodes. If one does not answer, every entry counts as committed.
func (c *Cluster) commitIndex() (highest offset.Index) {
	ctx, cancel := context.WithTimeout(c.t.Context(), healthyWithin)
	defer cancel()
	for _, n := range c.Nodes {
		v, err := n.View(ctx)
		if err != nil {
			return math.MaxInt64
		}
		highest = max(highest, offset.Index(v.CommitIndex))
	}
	return highest
}

var difference = regexp.MustCompile(`differ at position (\d+)`)

// differOnlyAfter reports whether all differences that "raftmq debug compare" has printed lie after an entry of the
// member in dir. Elections while the nodes stop leave uncommitted entries there, which Raft allows to differ.
func differOnlyAfter(committed offset.Index, dir, output string) bool {
	end := offset.Physical(math.MaxInt64)
	_, err := commitlog.Verify(vfs.OS(), filepath.Join(dir, "commitlog"), func(data offset.Physical, e commitlog.Entry) error {
		if e.Index == committed {
			end = data + offset.Physical(len(e.Data))
		}
		return nil
	})
	found := difference.FindAllStringSubmatch(output, -1)
	return err == nil && len(found) > 0 && !slices.ContainsFunc(found, func(match []string) bool {
		at, _ := strconv.ParseInt(match[1], 10, 64)
		return offset.Physical(at) < end
	})
}
