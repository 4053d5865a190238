//go:build linux

package soak

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/raftmq/raftmq/test/cluster"
	"github.com/raftmq/raftmq/test/harness"
)

// flipped is a file with a flipped bit.
type flipped struct {
	name   string
	intact []byte // its content before
}

// flipBits damages the same broker group on all nodes: a record, the index of another segment, and a consume queue if
// one has a file. Each node is restarted for that, so that its scrub soon meets the first two. The consume queue waits
// for a consumer.
func (r *run) flipBits() {
	group := fmt.Sprintf("RaftNode%02d", r.random.IntN(3))
	var all []flipped
	for _, m := range r.nodes {
		dir := filepath.Join(m.Disk.Path, m.Name, group)
		harness.Must(r.t, harness.Retry(*patience, func() error {
			if len(sealedSegments(dir)) < 2 {
				return errors.New("the clients have not filled enough segments")
			}
			return nil
		}))

		r.stop(r.brokerOn(m))
		sealed := sealedSegments(dir)
		newest := len(sealed) - 1
		all = append(all, r.flip(sealed[newest]), r.flip(sealed[max(0, newest-1)]+".index"))
		if queues, _ := filepath.Glob(filepath.Join(dir, "consumequeue", "*", "*", "*")); len(queues) > 0 { // the pattern is valid
			r.flip(queues[r.random.IntN(len(queues))])
		}
		r.start(r.brokerOn(m))
		r.awaitHealthy()
	}

	for _, f := range all {
		harness.Must(r.t, harness.Retry(*patience, f.check))
	}
}

// sealedSegments returns the sealed segments of a member that have an index file, but not the oldest, of which
// retention may have removed a part.
func sealedSegments(dir string) (sealed []string) {
	segments, _ := filepath.Glob(filepath.Join(dir, "commitlog", strings.Repeat("[0-9]", 20))) // the pattern is valid
	for i := 1; i+1 < len(segments); i++ {
		if _, err := os.Stat(segments[i] + ".index"); err == nil {
			sealed = append(sealed, segments[i])
		}
	}
	return sealed
}

// flip flips a bit in the second quarter of a file, which is past its header and before any unused space.
func (r *run) flip(name string) flipped {
	intact, err := os.ReadFile(name)
	harness.Must(r.t, err)
	at := len(intact)/4 + r.random.IntN(len(intact)/4)
	r.logf("  byte %d of %s", at, name)
	harness.Must(r.t, cluster.FlipBit(name, int64(at)))
	return flipped{name, intact}
}

// check returns nil once the file is intact again, or retention has removed it.
func (f flipped) check() error {
	content, err := os.ReadFile(f.name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && !bytes.Equal(content, f.intact):
		return fmt.Errorf("%s is not repaired", f.name)
	}
	return err
}
