package backup

import (
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// History is the backup that one owner of an archive has written.
type History struct {
	Store   objectstore.Store
	Archive tier.Archive
	Owner   uint32
}

// Chunk identifies a copy of the entries from First to Last, both inclusive.
type Chunk struct {
	First, Last offset.Index
	Starts      bool // it follows a snapshot, and the entry before it need not be in a chunk
}

// The directories of a backup. Below each, a name continues with the owner and a log index.
const (
	chunksDir    = "log"
	manifestsDir = "manifests"
	snapshotsDir = "snapshots"

	startsSuffix = ".start"
)

func dirName(a tier.Archive, dir string) string { return fmt.Sprintf("%s/backup/%s/", a, dir) }

func (h History) dir(dir string) string {
	return fmt.Sprintf("%s%010d/", dirName(h.Archive, dir), h.Owner)
}

// ManifestName names the manifest of the snapshot at an index.
func (h History) ManifestName(snapshot offset.Index) string {
	return fmt.Sprintf("%s%020d", h.dir(manifestsDir), snapshot)
}

// ChunkName names a chunk.
func (h History) ChunkName(c Chunk) string {
	name := fmt.Sprintf("%s%020d-%020d", h.dir(chunksDir), c.First, c.Last)
	if c.Starts {
		name += startsSuffix
	}
	return name
}

// partName names a part of the snapshot of m. It contains the term, so that two leaders never mix their parts.
func (h History) partName(m *Manifest, part int) string {
	return fmt.Sprintf("%s%020d-%020d-%d", h.dir(snapshotsDir), m.Snapshot, m.Term, part)
}

// listed is what the name of an object in one of the directories says.
type listed struct {
	name  string
	owner uint32
	index offset.Index // the index of a manifest's or part's snapshot, or of a chunk's first entry
	chunk Chunk
}

// parseName decodes the name of an object in dir. ok is false unless this package could have written it.
func parseName(a tier.Archive, dir, name string) (l listed, ok bool) {
	l.name = name
	rest := strings.TrimPrefix(name, dirName(a, dir))
	m, part := &Manifest{}, 0
	// A scan that fails leaves values from which a different name is made.
	switch dir {
	case chunksDir:
		_, _ = fmt.Sscanf(rest, "%d/%d-%d", &l.owner, &l.index, &l.chunk.Last)
		l.chunk.First, l.chunk.Starts = l.index, strings.HasSuffix(rest, startsSuffix)
		return l, name == History{Archive: a, Owner: l.owner}.ChunkName(l.chunk) && 0 < l.chunk.First && l.chunk.First <= l.chunk.Last
	case snapshotsDir:
		_, _ = fmt.Sscanf(rest, "%d/%d-%d-%d", &l.owner, &m.Snapshot, &m.Term, &part)
		l.index = m.Snapshot
		return l, name == History{Archive: a, Owner: l.owner}.partName(m, part)
	}
	_, _ = fmt.Sscanf(rest, "%d/%d", &l.owner, &l.index)
	return l, name == History{Archive: a, Owner: l.owner}.ManifestName(l.index)
}
