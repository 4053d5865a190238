package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	probeSyncs = 100         // fsyncs at most
	probeTime  = time.Second // and so long
	probeBytes = 4 << 10     // written before each
	// slowSync is the fsync that operators are warned of by the metrics, too.
	slowSync = 50 * time.Millisecond
)

// disks looks at where each member of the node keeps its log.
func (m *machine) disks(r *report) {
	for _, g := range m.config.Groups(m.node) {
		dir := m.config.MemberDir(m.node, g.Name)
		at := existing(m.fs, dir)
		v, err := volumeOf(at)
		if err == nil {
			v.judge(r, dir)
		}
		m.space(r, &g.Store, dir, at)
		took, err := probe(m.fs, at)
		if err != nil {
			advice := "run this command as the user of the service, or make that user the owner of the directory"
			if vfs.IsFull(err) {
				advice = "free up space on its file system"
			}
			r.wrong("disk", dir, "it is not writable: "+err.Error(), advice)
			continue
		}
		speed(r, dir, &v, took)
	}
}

// existing is dir, or the nearest directory above it that there is.
func existing(f vfs.FS, dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	for {
		_, err := f.Stat(dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func (m *machine) space(r *report, s *config.Store, dir, at string) {
	total, free, err := m.fs.Usage(at)
	if err != nil {
		r.warn("space", dir, err.Error(), "")
		return
	}
	found := fmt.Sprintf("%s of %s are free", command.RoundSize(free), command.RoundSize(total))
	switch {
	case free < int64(s.DiskReserve):
		r.wrong("space", dir, found+fmt.Sprintf(", and below %s sends are refused (disk_reserve)", s.DiskReserve), "free up space, or use a larger disk")
	case free < int64(s.DiskFreeMin) && s.WhenFull == "refuse":
		found += fmt.Sprintf(", and below %s messages that have been read are deleted early (disk_free_min)", s.DiskFreeMin)
		r.warn("space", dir, found+fmt.Sprintf("; unread ones are kept, and below %s sends are refused (disk_reserve)", s.DiskReserve),
			"let the consumers catch up, free up space, or use a larger disk")
	case free < int64(s.DiskFreeMin):
		r.warn("space", dir, found+fmt.Sprintf(", and below %s the oldest messages are deleted (disk_free_min), even unread ones", s.DiskFreeMin),
			`free up space, or use a larger disk; to refuse sends instead, set store.when_full to "refuse"`)
	default:
		r.ok("space", dir, "%s", found)
	}
}

// probe writes a file as a member writes its log, and returns how long each fsync took.
func probe(f vfs.FS, dir string) (took []time.Duration, err error) {
	name := filepath.Join(dir, ".raftmq-doctor-"+strconv.Itoa(os.Getpid()))
	file, err := f.Create(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, file.Close(), f.Remove(name)) }()
	if err := file.Preallocate(probeSyncs * probeBytes); err != nil {
		return nil, err
	}
	if err := file.Sync(); err != nil {
		return nil, err
	}
	page := make([]byte, probeBytes)
	for begin := time.Now(); len(took) < probeSyncs && time.Since(begin) < probeTime; {
		if _, err := file.WriteAt(page, int64(len(took)*probeBytes)); err != nil {
			return nil, err
		}
		before := time.Now()
		if err := file.Sync(); err != nil {
			return nil, err
		}
		took = append(took, time.Since(before))
	}
	slices.Sort(took)
	return took, nil
}

// speed judges fsyncs, which are sorted: each acknowledgement waits for one.
func speed(r *report, dir string, v *volume, took []time.Duration) {
	median, worst := took[len(took)/2], took[len(took)-1]
	found := fmt.Sprintf("fsync takes %s, at most %s", short(median), short(worst))
	if v.virtual {
		found += " (virtual disk: durability after a power failure depends on the host)"
	}
	switch why := v.tooQuick(median); {
	case why != "":
		r.warn("disk", dir, found+": "+why, "make sure that the write cache survives a power failure (battery or capacitors), or disable it; otherwise acknowledged messages can be lost")
	case median > slowSync:
		r.wrong("disk", dir, found+", and each acknowledgement waits for it", "use a dedicated disk, preferably an SSD with power-loss protection")
	case worst > slowSync:
		r.warn("disk", dir, found+", and each acknowledgement waits for it", "check for other processes that write to this disk")
	default:
		r.ok("disk", dir, "%s", found)
	}
}

// short is a duration with three digits.
func short(d time.Duration) time.Duration {
	for unit := time.Duration(1); ; unit *= 10 {
		if d < 1000*unit {
			return d.Round(unit)
		}
	}
}
