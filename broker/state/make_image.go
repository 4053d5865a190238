package state

import (
	"crypto/sha256"
	"sync"

	"github.com/raftmq/raftmq/internal/historylimit"
	"github.com/raftmq/raftmq/internal/offset"
)

// makeImage copies the database, which stands at the boundary index, to an image. A member can do without it, if need be for lack of space: raftlog
// gets it from another one, or rebuilds it from the log, before the log begins there.
func (s *State) makeImage(index offset.Index) {
	digest, err := s.copyImage(index)
	if err != nil {
		s.opts.Logger.Error("snapshot not written", "index", index, "error", err)
		return
	}
	s.digests.add(index, digest)
}

func (s *State) copyImage(index offset.Index) (digest [sha256.Size]byte, err error) {
	w, err := s.host.CreateImage(index)
	if err != nil {
		return digest, err
	}
	if digest, err = s.db.writeImage(w, index); err != nil {
		w.Abort()
		return digest, err
	}
	return digest, w.Commit()
}

// digestsMax is how many digests of own images are remembered.
const digestsMax = 64

// digests are those of the images that this member made.
type digests struct {
	mu   sync.Mutex
	made map[offset.Index][sha256.Size]byte
}

func (d *digests) add(index offset.Index, digest [sha256.Size]byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.made == nil {
		d.made = map[offset.Index][sha256.Size]byte{}
	}
	d.made[index] = digest
	for len(d.made) > historylimit.Count(digestsMax) {
		oldest := index
		for i := range d.made {
			oldest = min(oldest, i)
		}
		delete(d.made, oldest)
	}
}

// BoundaryDigest returns the digest of the state at a boundary for which this member made an image since it started: the same on all of them (design D17).
func (s *State) BoundaryDigest(index offset.Index) (digest [sha256.Size]byte, ok bool) {
	s.digests.mu.Lock()
	defer s.digests.mu.Unlock()
	digest, ok = s.digests.made[index]
	return digest, ok
}
