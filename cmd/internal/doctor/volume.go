package doctor

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/raftmq/raftmq/internal/vfs"
)

// volume is the file system that holds a directory.
type volume struct {
	kind       string // as in /proc/mounts
	mount      string
	device     string // major:minor; the same for all mounts of a file system
	readOnly   bool
	virtual    bool // what a device says of itself means little then
	rotational bool
	cached     bool // the device has a cache that loses what it holds, and says so
}

// volumeOf finds the mount of a directory; an error where the system cannot say.
func volumeOf(dir string) (v volume, err error) {
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	mounts, err := procfs.GetMounts()
	if err != nil {
		return v, err
	}
	for _, m := range mounts { // a later one lies over an earlier one
		if within(dir, m.MountPoint) && len(m.MountPoint) >= len(v.mount) {
			_, readOnly := m.Options["ro"]
			v = volume{kind: m.FSType, mount: m.MountPoint, device: m.MajorMinorVer, readOnly: readOnly}
		}
	}
	if path, err := filepath.EvalSymlinks("/sys/dev/block/" + v.device); err == nil {
		v.virtual = strings.Contains(path, "/virtio") || strings.Contains(path, "/vbd-")
	}
	v.rotational = !v.virtual && queueFact(v.device, "rotational") == "1"
	v.cached = queueFact(v.device, "write_cache") == "write back"
	return v, nil
}

func within(dir, mount string) bool {
	return dir == mount || strings.HasPrefix(dir, strings.TrimSuffix(mount, "/")+"/")
}

// queueFact is what the kernel says about a block device, or about the one of which it is a partition; "" if there is
// none.
func queueFact(device, name string) string {
	for _, dir := range []string{"/queue/", "/../queue/"} {
		f, err := vfs.OS().Open("/sys/dev/block/" + device + dir + name)
		if err != nil {
			continue
		}
		defer f.Close()
		b := make([]byte, 64)
		n, err := f.ReadAt(b, 0)
		if err == nil || err == io.EOF {
			return strings.TrimSpace(string(b[:n]))
		}
	}
	return ""
}

// kinds are file systems that are no place for a log, or not without a thought.
var kinds = []struct{ prefix, level, why, advice string }{
	{"tmpfs", levelWrong, "which is in memory: restarting the machine loses every message", "put data_dir on a disk"},
	{"ramfs", levelWrong, "which is in memory: restarting the machine loses every message", "put data_dir on a disk"},
	{"overlay", levelWarning, "which is deleted with its container", "mount a volume at data_dir"},
	{"nfs", levelWarning, "which is a network file system: members that share a file server fail together", "use a local disk; Raft already replicates the data"},
	{"cifs", levelWarning, "which is a network file system: members that share a file server fail together", "use a local disk; Raft already replicates the data"},
	{"smb", levelWarning, "which is a network file system: members that share a file server fail together", "use a local disk; Raft already replicates the data"},
	{"9p", levelWarning, "a folder shared by the host, where fsync may not reach the disk", "use a local disk"},
	{"fuse", levelWarning, "where the durability of fsync depends on a user-space driver", "use a kernel file system"},
}

func (v *volume) judge(r *report, dir string) {
	if v.readOnly {
		r.wrong("file system", dir, fmt.Sprintf("%s at %s is mounted read only", v.kind, v.mount), "check the kernel log for disk errors, then remount it read-write")
		return
	}
	for _, k := range kinds {
		if strings.HasPrefix(v.kind, k.prefix) {
			*r = append(*r, finding{Level: k.level, Check: "file system", Of: dir, Found: fmt.Sprintf("it is on %s, %s", v.kind, k.why), Advice: k.advice})
			return
		}
	}
	r.ok("file system", dir, "%s at %s", v.kind, v.mount)
}

const (
	// aTurn is less than a rotating disk needs to get to the place where it writes.
	aTurn = time.Millisecond
	// aFlush is less than a device needs to empty a cache that a power cut would empty for it.
	aFlush = 30 * time.Microsecond
)

// tooQuick says why an fsync cannot have reached the medium of the device, "" if it can.
func (v *volume) tooQuick(median time.Duration) string {
	switch {
	case v.rotational && median < aTurn:
		return "this is too fast for a rotating disk, so writes only reach a cache"
	case v.cached && median < aFlush:
		return "this is too fast for a cache flush, so the device does not flush its cache"
	}
	return ""
}
