package placement

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
)

// Unfinished returns the operations that are in progress or have failed, sorted. epoch is that of the catalog in s, or
// "" if it has no valid one.
func Unfinished(s *state.State, epoch string) []*placement.Operation {
	all := slices.DeleteFunc(catalogserver.Operations(s.Catalog()), func(op *placement.Operation) bool {
		return epoch == "" || (!op.InProgress() && op.State() != placement.Failed)
	})
	slices.SortFunc(all, func(a, b *placement.Operation) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
	return all
}

// Resizing finds the topics that are being resized. It scans the topics only if they have changed. The zero value is
// ready to use.
type Resizing struct{ last atomic.Pointer[resizingAt] }

type resizingAt struct {
	version state.DataVersion
	topics  []string
}

// Topics returns their names, sorted.
func (r *Resizing) Topics(s *state.State) []string {
	last := r.last.Load()
	if last == nil || last.version != s.TopicsVersion() {
		last = &resizingAt{version: s.TopicsVersion()}
		all, _ := s.Topics()
		for _, t := range all {
			if t.Described().Resizing {
				last.topics = append(last.topics, t.Name)
			}
		}
		slices.Sort(last.topics)
		r.last.Store(last)
	}
	return slices.Clone(last.topics)
}
