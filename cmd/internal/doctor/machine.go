package doctor

import (
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

// machine is a node as its cluster file has it, looked at from the machine on which it runs or will run.
type machine struct {
	config  *config.Config
	node    string
	runs    bool // a process answers as the node
	pid     int  // the id of that process; 0: it cannot be seen from here
	apart   bool // it runs in a container with a network of its own
	denied  bool // its admin port wants other credentials, so its process is not known
	silent  bool // a process of ours has its ports and does not answer
	environ []string
	fs      vfs.FS
}

// examine looks at everything that is the machine's.
func (m *machine) examine(r *report) {
	m.ports(r)
	m.disks(r)
	m.limits(r)
	m.secrets(r)
	m.zone(r)
}
