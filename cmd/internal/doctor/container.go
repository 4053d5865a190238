package doctor

import (
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// startOff is by how much the kernel and a process may differ about when it started: the clock may have been set since.
const startOff = time.Minute

// here finds a process that has the id pid where it runs: in a container ids begin with 1 again. It returns its id on
// this machine, 0 if it cannot be seen from here. apart says that its network is another one, too.
func here(proc procfs.FS, pid int, started time.Time) (id int, apart bool) {
	self, err := proc.Self()
	if err != nil {
		return pid, false
	}
	name, _ := self.Comm()
	all, _ := proc.AllProcs()
	for nearest := startOff; len(all) > 0; all = all[1:] {
		status, err := all[0].NewStatus()
		if err != nil {
			continue
		}
		hasPID := len(status.NSpids) > 0 && status.NSpids[len(status.NSpids)-1] == uint64(pid)
		isOurProgram := status.Name == name || strings.HasPrefix(status.Name, program)
		if !hasPID || !isOurProgram {
			continue
		}
		if off := began(all[0]).Sub(started).Abs(); off < nearest {
			id, nearest = all[0].PID, off
			in := network(all[0])
			apart = in != 0 && in != network(self)
		}
	}
	return id, apart || id == 0
}

func began(p procfs.Proc) time.Time {
	stat, err := p.Stat()
	if err != nil {
		return time.Time{}
	}
	seconds, _ := stat.StartTime()
	return time.UnixMilli(int64(seconds * 1000))
}

// network is the network namespace of a process, 0 if this user may not know.
func network(p procfs.Proc) uint32 {
	all, _ := p.Namespaces()
	return all["net"].Inode
}
