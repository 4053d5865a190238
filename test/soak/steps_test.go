//go:build linux

package soak

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/test/cluster"
	"github.com/raftmq/raftmq/test/harness"
)

// step is a fault or an operation. When it returns, all machines run again.
type step struct {
	name string
	take func(*run)
}

var (
	upgrade = step{"upgrade", (*run).upgrade}

	// restarting are the steps that end processes.
	restarting = []step{
		{"kill-one", func(r *run) { r.kill(r.pick(1)) }},
		{"kill-two", func(r *run) { r.kill(r.pick(2)) }},
		{"kill-all", func(r *run) { r.kill(r.machines) }},
		{"wipe", (*run).wipe},
		{"rolling-restart", (*run).rollingRestart},
		{"replace", (*run).replace},
		{"flip-bits", (*run).flipBits},
	}

	// sparing are the steps that all processes survive.
	sparing = []step{
		{"freeze", (*run).freeze},
		{"cut", (*run).cut},
		{"resize", (*run).resize},
		{"backup", (*run).backup},
	}
)

// pick chooses some of the nodes.
func (r *run) pick(count int) (picked []*cluster.Machine) {
	for _, i := range r.random.Perm(len(r.nodes))[:count] {
		picked = append(picked, r.nodes[i])
		r.logf("  on %s", r.nodes[i].Name)
	}
	return picked
}

// outage lets a fault last for 3 to 20 s.
func (r *run) outage() { wait.Sleep(r.t.Context(), time.Duration(3+r.random.IntN(18))*time.Second) }

func (r *run) signal(services []*service, signal os.Signal) {
	for _, v := range services {
		if err := v.Signal(signal); err != nil {
			r.t.Fatalf("%s: %v", v.name, err)
		}
	}
}

// kill ends the processes of machines. Half of the kills are power cuts, which close no connection and lose what was
// not fsynced.
func (r *run) kill(machines []*cluster.Machine) {
	services := r.servicesOn(machines...)
	var powerless []*cluster.Machine
	if r.random.IntN(2) == 0 {
		r.logf("  by a power cut")
		powerless = machines
	}
	disks := slices.DeleteFunc(slices.Clone(r.nodes), func(m *cluster.Machine) bool { return !slices.Contains(powerless, m) })

	r.signal(services, syscall.SIGSTOP)
	for _, m := range powerless {
		m.Unplug()
	}
	for _, m := range disks {
		harness.Must(r.t, m.Disk.Shutdown())
	}
	for _, v := range services {
		v.Kill()
	}

	r.outage()

	for _, m := range disks {
		harness.Must(r.t, errors.Join(m.Disk.Unmount(), m.Disk.Mount()))
	}
	for _, m := range powerless {
		m.PlugIn()
	}
	for _, v := range services {
		r.start(v)
	}
}

func (r *run) freeze() {
	services := r.servicesOn(r.pick(1)...)
	r.signal(services, syscall.SIGSTOP)
	r.outage()
	r.signal(services, syscall.SIGCONT)
}

func (r *run) cut() {
	m := r.pick(1)[0]
	m.Unplug()
	r.outage()
	m.PlugIn()
}

// wipe starts a node without its data, and leaves the repair to the cluster.
func (r *run) wipe() {
	m := r.pick(1)[0]
	r.brokerOn(m).Kill()
	harness.Must(r.t, os.RemoveAll(filepath.Join(m.Disk.Path, m.Name)))
	r.outage()
	r.start(r.brokerOn(m))
}

func (r *run) rollingRestart() {
	for _, m := range r.nodes {
		r.logf("  on %s", m.Name)
		r.restart(r.brokerOn(m))
		r.awaitHealthy()
	}
}

// upgrade follows docs/upgrades.md. raftmq upgrade asks for the restart of a node by creating a file.
func (r *run) upgrade() {
	r.program = harness.Program(r.t)
	result := make(chan error, 1)
	go func() { result <- r.administer("upgrade", "--with", "touch restart-{node}") }()
	for len(result) == 0 && wait.Sleep(r.t.Context(), 100*time.Millisecond) {
		for _, m := range r.nodes {
			if os.Remove(filepath.Join(r.dir, "restart-"+m.Name)) == nil {
				r.logf("  on %s", m.Name)
				r.restart(r.brokerOn(m))
			}
		}
	}
	harness.Must(r.t, <-result)

	for _, v := range r.services {
		if v.role != "broker" {
			r.restart(v)
			r.awaitHealthy()
		}
	}
}

// replace moves the members of a node to a new machine, as in docs/scaling.md. It always takes the last node, and
// leaves the NameServers where they are, so that the clients need no new addresses.
func (r *run) replace() {
	last := len(r.nodes) - 1
	old := r.brokerOn(r.nodes[last])
	m := r.addMachine()
	r.logf("  %s by %s", old.machine.Name, m.Name)

	harness.Must(r.t, r.execute("config", "certificate", m.Name, "--hosts", m.Addr.String()))
	harness.Must(r.t, r.administer("node", "add", m.Name, "--host", m.Addr.String()))
	r.install(m, "broker", ":8082", "--node", m.Name, "--data", m.Disk.Path, "--join", r.addresses(":40911", ","))
	r.insist("node", "remove", old.machine.Name, "--ignore-space", "--dry-run") // until the new node is up
	harness.Must(r.t, r.administer("node", "remove", old.machine.Name, "--ignore-space"))

	r.stop(old)
	old.machine.Disk.Close() // disks are in memory
	r.services = slices.DeleteFunc(r.services, func(v *service) bool { return v == old })
	r.nodes[last] = m
}

// resize takes a queue of each broker group away from the ordered topics, or adds one.
func (r *run) resize() {
	r.resizes++
	count := fmt.Sprint(queues + r.resizes%2)

	errs := make([]error, len(r.journal.streams))
	var all sync.WaitGroup
	for i, s := range r.journal.streams {
		if s.kind == ordered {
			all.Go(func() {
				errs[i] = r.administer("topic", "resize", s.name(), "--queues", count, "--wait", patience.String(), "--yes")
			})
		}
	}
	all.Wait()
	harness.Must(r.t, errors.Join(errs...))
}

// backup backs up all broker groups. The command verifies its files.
func (r *run) backup() {
	dir := r.t.TempDir()
	defer os.RemoveAll(dir)
	harness.Must(r.t, r.administer("backup", "create", dir+"/"))
}
