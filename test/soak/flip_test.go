//go:build linux

package soak

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/test/cluster"
	"github.com/raftmq/raftmq/test/harness"
)

// flipped is a file with a flipped bit.
type flipped struct {
	name   string
	intact []byte // its content before
}

// flipBits damages the same broker group on all nodes: a consume queue, a record, and the index of another segment.
// Each node is restarted for the last two, so that its scrub soon meets them.
func (r *run) flipBits() {
	group := fmt.Sprintf("RaftNode%02d", r.random.IntN(3))
	r.flipConsumeQueues(group)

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
		r.start(r.brokerOn(m))
		r.awaitHealthy()
	}

	for _, f := range all {
		harness.Must(r.t, harness.Retry(*patience, f.check))
	}
}

// flipConsumeQueues damages the consume queue of a new topic on each node, and reads the topic there. The queues of the
// clients are too short to have files at first, and their old blocks are never read.
func (r *run) flipConsumeQueues(group string) {
	topic := fmt.Sprint("flipped", len(r.taken))
	r.insist("topic", "create", topic, "--queues", "1")
	r.insist("topic", "produce", topic, "--broker", group, "--message", "x", "--count", "4000")
	for _, m := range r.nodes {
		var file string
		harness.Must(r.t, harness.Retry(*patience, func() (err error) {
			file, err = newestQueueFile(filepath.Join(m.Disk.Path, m.Name, group))
			return err
		}))
		f := r.flip(file)
		harness.Must(r.t, harness.Retry(*patience, func() error {
			_ = r.administer("raft", "transfer-leader", "--group", group, "--to", m.Name) // it may lead already
			return errors.Join(r.administer("topic", "consume", topic, "--until-end"), f.check())
		}))
	}
}

// newestQueueFile returns the first consume queue file of a member's newest topic that has one.
func newestQueueFile(dir string) (string, error) {
	files, _ := filepath.Glob(filepath.Join(dir, "consumequeue", "*", "0", strings.Repeat("0", 20))) // the pattern is valid
	if len(files) == 0 {
		return "", errors.New("no consume queue has a file")
	}
	return slices.MaxFunc(files, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }), nil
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
	case err == nil && !bytes.HasPrefix(content, f.intact):
		return fmt.Errorf("%s is not repaired", f.name)
	}
	return err
}
