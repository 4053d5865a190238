package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// list returns the objects of dir whose names begin with prefix, ordered by owner and index. It leaves out names that
// this package does not write.
func list(ctx context.Context, s objectstore.Store, a tier.Archive, dir, prefix string) (all []listed, err error) {
	for object, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		if l, ok := parseName(a, dir, object.Name); ok {
			all = append(all, l)
		}
	}
	return all, nil
}

// Histories returns the histories of an archive that have a manifest, newest first.
func Histories(ctx context.Context, s objectstore.Store, a tier.Archive) (all []History, err error) {
	manifests, err := list(ctx, s, a, manifestsDir, dirName(a, manifestsDir))
	for _, l := range slices.Backward(manifests) {
		if len(all) == 0 || all[len(all)-1].Owner != l.owner {
			all = append(all, History{s, a, l.owner})
		}
	}
	return all, err
}

// Listing is the content of a History.
type Listing struct {
	Snapshots []offset.Index // that have a manifest, ascending
	Chunks    []Chunk        // ordered by first entry
}

// Snapshots returns the snapshots that have a manifest, ascending.
func (h History) Snapshots(ctx context.Context) (all []offset.Index, err error) {
	manifests, err := list(ctx, h.Store, h.Archive, manifestsDir, h.dir(manifestsDir))
	for _, m := range manifests {
		all = append(all, m.index)
	}
	return all, err
}

// List lists the manifests and then the chunks. In this order, a listing has every chunk that its manifests need, even
// if a leader writes meanwhile.
func (h History) List(ctx context.Context) (l Listing, err error) {
	if l.Snapshots, err = h.Snapshots(ctx); err != nil {
		return l, err
	}
	chunks, err := list(ctx, h.Store, h.Archive, chunksDir, h.dir(chunksDir))
	for _, c := range chunks {
		l.Chunks = append(l.Chunks, c.chunk)
	}
	return l, err
}

// Chain is a sequence of chunks without a gap.
type Chain struct {
	Chunks []Chunk
	Last   offset.Index // the last entry that it reaches
	// Missing is the last entry of a gap after Last that only a lost chunk explains (invariant 3), or 0.
	Missing offset.Index
}

// ChainAfter returns the chain that reaches furthest from the entry after.
func (l Listing) ChainAfter(after offset.Index) Chain {
	chain, rest := Chain{Last: after}, l.Chunks
	for len(rest) > 0 && rest[0].First <= chain.Last+1 {
		best := rest[0]
		for ; len(rest) > 0 && rest[0].First <= chain.Last+1; rest = rest[1:] {
			if rest[0].Last > best.Last {
				best = rest[0]
			}
		}
		if best.Last > chain.Last {
			chain.Chunks, chain.Last = append(chain.Chunks, best), best.Last
		}
	}
	if len(rest) > 0 && !slices.ContainsFunc(rest, func(c Chunk) bool { return c.First == rest[0].First && c.Starts }) {
		chain.Missing = rest[0].First - 1
	}
	return chain
}

// MissingChunk is the error for a gap from first to last in the chunks of h.
func (h History) MissingChunk(first, last offset.Index) *ObjectError {
	return &ObjectError{fmt.Sprintf("%s%020d-*", h.dir(chunksDir), first),
		fmt.Errorf("%w: no chunk continues the log from entry %d towards entry %d", errMissing, first, last)}
}
