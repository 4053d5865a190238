package doctor

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/errno"
)

// port is one that a node listens on.
type port struct{ name, address string }

func (m *machine) listens() []port {
	var all []port
	for _, g := range m.config.Groups(m.node) {
		peer := g.Peer(m.node)
		all = append(all, port{"clients of " + g.Name, g.ClientListen(peer)}, port{"Raft of " + g.Name, g.Bind(peer.Raft)})
		if vip := g.VIPListen(peer); vip != "" {
			all = append(all, port{"old clients of " + g.Name, vip})
		}
	}
	if f := m.config.Floating; f.Enabled {
		all = append(all, port{"floating addresses", config.JoinAddress("", f.Port)})
	}
	return append(all, port{"admin", m.config.AdminAddress(m.node)})
}

// ports reports whether the node can listen where it is to, or does.
func (m *machine) ports(r *report) {
	if m.apart {
		r.ok("ports", m.node, "it runs in a container with its own ports")
		return
	}
	if m.denied { // cluster reports that
		return
	}

	for _, p := range m.listens() {
		ln, err := net.Listen("tcp", p.address)
		of := p.name + ", " + p.address
		switch {
		case err == nil:
			ln.Close()
			if m.pid != 0 {
				r.wrong("ports", of, fmt.Sprintf("%s runs as process %d and does not listen here", m.node, m.pid),
					"it was started with other addresses: restart it, or revert the change to the cluster file")
				continue
			}
			r.ok("ports", of, "free")
		case errno.Is(err, syscall.EADDRINUSE):
			m.taken(r, p, of)
		case errno.Is(err, syscall.EADDRNOTAVAIL):
			r.wrong("ports", of, "this machine has no such address", "correct the address of "+m.node+" in the cluster file, or set listen to a local address")
		case errno.Is(err, syscall.EACCES):
			r.wrong("ports", of, "this user is not permitted to listen on the port", "use a port above 1023, or give the service CAP_NET_BIND_SERVICE")
		default:
			r.wrong("ports", of, err.Error(), "correct the address of "+m.node+" in the cluster file")
		}
	}
}

// taken is about a port on which some process listens.
func (m *machine) taken(r *report, p port, of string) {
	who := holders(p.address)
	if m.pid != 0 && (len(who) == 0 || slices.ContainsFunc(who, func(h holder) bool { return h.pid == m.pid })) {
		r.ok("ports", of, "%s listens, process %d", m.node, m.pid)
		return
	}
	if len(who) == 0 {
		r.wrong("ports", of, "in use by another process, which is not visible to this user",
			"sudo ss -tlnp shows which one; stop it, or give "+m.node+" another port")
		return
	}
	var names []string
	for _, h := range who {
		names = append(names, fmt.Sprintf("%s (process %d)", h.name, h.pid))
	}
	found := "in use by " + strings.Join(names, ", ")
	if who[0].name != program {
		r.wrong("ports", of, found, "stop it, or give "+m.node+" another port")
		return
	}
	m.silent = true
	r.wrong("ports", of, found+", whose admin port does not answer as "+m.node,
		"if it is "+m.node+", it is still starting or is stuck: check its log; otherwise give "+m.node+" another port")
}

// program is the name of our processes.
const program = "raftmq"

// holder is a process with a listening socket.
type holder struct {
	pid  int
	name string
}

// holders are the processes that listen on the port of address, as far as this user may see them.
func holders(address string) (all []holder) {
	_, port, err := config.SplitAddress(address)
	if err != nil {
		return nil
	}
	sockets := listening(port)
	processes, _ := procfs.AllProcs() // none where there is no /proc
	for _, p := range processes {
		files, _ := p.FileDescriptorTargets() // another user's process shows none
		if slices.ContainsFunc(files, func(f string) bool { return sockets[f] }) {
			name, _ := p.Comm()
			all = append(all, holder{p.PID, name})
		}
	}
	return all
}

// listening are the sockets that listen on a port, under the names that they have among the open files of a process.
// See proc_pid_net(5).
func listening(port int) map[string]bool {
	const listens = "0A"
	sockets := map[string]bool{}
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, _ := os.ReadFile(file) // a kernel without IPv6 has no second one
		for line := range strings.Lines(string(table)) {
			f := strings.Fields(line)
			if len(f) > 9 && f[3] == listens && strings.HasSuffix(f[1], fmt.Sprintf(":%04X", port)) {
				sockets["socket:["+f[9]+"]"] = true
			}
		}
	}
	return sockets
}
