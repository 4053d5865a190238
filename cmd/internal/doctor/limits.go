package doctor

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/process"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/shell"
)

// filesBesides is the number of file descriptors that a member needs besides client connections: for segments, queues
// and peers.
const filesBesides = 4096

// limits looks at what the system allows the process of the node, or this one if it does not run.
func (m *machine) limits(r *report) {
	if m.denied { // cluster reports that
		return
	}
	if m.runs && m.pid == 0 {
		r.warn("limits", m.node, "its process is not visible from here", "run raftmq doctor in its container")
		return
	}

	running, err := procfs.Self()
	of := "this shell"
	if m.pid != 0 {
		running, err = procfs.NewProc(m.pid)
		of = fmt.Sprintf("process %d", m.pid)
	}
	if err != nil {
		return // not Linux
	}

	connections := 0
	memory := config.Bytes(0)
	for _, g := range m.config.Groups(m.node) {
		connections += g.Limits.Connections
		memory += g.Store.TailCache + g.Raft.QueueSize + g.Limits.InflightSize
	}
	if m.config.Tier.Enabled() {
		memory += m.config.Tier.CacheSize
	}

	if l, err := running.Limits(); err == nil {
		if need := uint64(connections + filesBesides); l.OpenFiles < need {
			r.warn("limits", of, fmt.Sprintf("the open file limit is %d, but up to %d clients may connect (limits.connections)", l.OpenFiles, connections),
				fmt.Sprintf("LimitNOFILE=%d in the unit, or ulimit -n %d", need, need))
		} else {
			r.ok("limits", of, "the open file limit is %d", l.OpenFiles)
		}
	}
	m.memory(r, memory)
}

// memory compares what the caches may take with what there is.
func (m *machine) memory(r *report, wanted config.Bytes) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return
	}
	info, err := proc.Meminfo()
	if err != nil || info.MemTotal == nil {
		return
	}

	pid := "self"
	of := "this machine"
	total := int64(*info.MemTotal) << 10
	if m.pid != 0 {
		pid = strconv.Itoa(m.pid)
	}
	if limit := process.MemoryLimit(pid); limit < total {
		r.ok("memory", "the cgroup", "%s, within which %s fits its queues and caches", command.RoundSize(limit), m.node)
		return
	}

	keys := "tail_cache, queue_size, inflight_size"
	if m.config.Tier.Enabled() {
		keys += ", tier cache_size"
	}
	found := fmt.Sprintf("%s, of which %s may use %s (%s)", command.RoundSize(total), m.node, command.RoundSize(int64(wanted)), keys)
	if int64(wanted) > total/2 {
		r.warn("memory", of, found, "lower them in the cluster file, or set GOMEMLIMIT; the log needs the remaining memory as page cache")
		return
	}
	r.ok("memory", of, "%s", found)
}

// secrets looks whether others on the machine may read what only the cluster may know.
func (m *machine) secrets(r *report) {
	seen := map[string]bool{"": true}
	look := func(file string, load func() error) {
		if seen[file] {
			return
		}
		seen[file] = true
		info, missing := m.fs.Stat(file)
		err := load()
		switch {
		case err != nil:
			r.wrong("secrets", file, strings.TrimPrefix(err.Error(), file+": "), "")
		case missing == nil && isExposed(info.Mode(), m.environ):
			r.wrong("secrets", file, fmt.Sprintf("other users of this machine can read or change it (%s)", info.Mode().Perm()), "chmod 600 "+shell.Quote(file))
		case missing == nil && info.Mode().Perm()&0o040 != 0:
			r.ok("secrets", file, "only this pod can read it")
		default:
			r.ok("secrets", file, "only its owner can read it")
		}
	}

	for _, g := range m.config.Groups(m.node) {
		look(g.Raft.SecretFile, func() error { _, err := g.Raft.LoadSecret(); return err })
		look(g.Raft.SecondSecretFile, func() error { _, err := g.Raft.LoadSecrets(); return err })
	}
	look(m.config.Namesrv.SecretFile, func() error { _, err := m.config.Namesrv.LoadSecret(); return err })
	look(m.config.Admin.TokenFile, func() error { _, err := m.config.Admin.LoadToken(); return err })
	look(m.config.Namesrv.SecondSecretFile, func() error { _, err := m.config.Namesrv.LoadSecrets(); return err })
	look(m.config.Admin.SecondTokenFile, func() error { _, err := m.config.Admin.LoadTokens(); return err })
	look(m.config.Tier.SecretKeyFile, func() error { _, _, err := m.config.Tier.LoadKeys(); return err })
}

// zone looks whether the times of the configuration mean what they say.
func (m *machine) zone(r *report) {
	name := ""
	for _, entry := range m.environ {
		if value, ok := strings.CutPrefix(entry, "TZ="); ok {
			name = strings.TrimPrefix(value, ":")
		}
	}
	if _, err := time.LoadLocation(name); err != nil {
		r.wrong("time zone", "TZ="+name, "unknown time zone, so UTC is used", "use a name such as Asia/Shanghai")
		return
	}
	now := time.Now()
	r.ok("time zone", "this shell", "%s applies to store.delete_at and to times in commands", now.Format("15:04 -07:00"))
}
