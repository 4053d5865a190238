package agent_test

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/agent"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

type node struct {
	c          *cluster
	name, host string
	level      uint32 // of its binary; 0 is the present one
	wiped      bool
	disk       *vfs.Mem
	databases  string   // the real directory of the bbolt files
	process    *process // nil while it is down
}

// process is one run of a node. It is the agent.Host.
type process struct {
	*node
	ctx       context.Context
	cancel    context.CancelFunc
	net       *netsim.Host
	disk      *vfs.Mem
	databases string
	agent     *agent.Agent
	accounts  diskspace.Accounts

	mu      sync.Mutex
	members map[string]*member
}

type member struct {
	broker  *broker.Broker
	failure error
	stop    func()
}

func (n *node) broker(group string) *broker.Broker {
	if n.process == nil {
		return nil
	}
	b, _ := n.process.Broker(group)
	return b
}

func (n *node) hasData(group string) bool {
	_, err := n.disk.Stat("/data/" + group)
	return err == nil
}

// cached reads the layout on the node's disk.
func (n *node) cached() *layout.Layout {
	f, err := n.disk.Open("/data/" + layout.FileName)
	if err != nil {
		return nil
	}
	defer f.Close()
	size, _ := f.Size()
	text := make([]byte, size)
	_, _ = f.ReadAt(text, 0)
	l, err := layout.Decode(text)
	n.c.must(err)
	return l
}

// boot starts a node from its cached layout, or else from the cluster file.
func (n *node) boot() {
	if n.process != nil {
		return
	}
	c := n.c
	p := &process{node: n, net: c.net.Host(n.host), disk: n.disk, databases: n.databases, members: map[string]*member{}}
	p.ctx, p.cancel = context.WithCancel(c.ctx)
	o := agent.Options{Node: n.name, FS: n.disk, Dir: "/data", Cached: n.cached(), File: func() *layout.Layout { return c.file }, Linger: time.Second, Logger: hclog.NewNullLogger()}
	var catalog *broker.CatalogClient
	o.Exchange = func(ctx context.Context, report []byte) ([]byte, error) { return catalog.Report(ctx, report) }
	o.Disks = &p.accounts
	o.DiskLimits = func() (int64, int64) { return diskFreeMin, diskFreeMin / 2 }
	p.agent = agent.New(o)
	catalog = broker.NewCatalogClient(func() broker.CatalogOptions {
		join := p.catalogOptions()
		for _, other := range c.nodes { // as --join can give them
			join.Addresses = append(join.Addresses, other.host+":20911")
		}
		return join
	}, p.net.Dial)
	for _, g := range p.layout().Groups {
		if g.RunsOn(n.name) {
			p.Start(g.Name)
		}
	}
	n.process = p
	c.running.Go(func() {
		defer catalog.Close()
		p.agent.Run(p.ctx, p)
	})
}

// crash cuts the node's power. Its goroutines end on a copy of its files.
func (n *node) crash() {
	p := n.process
	if p == nil {
		return
	}
	p.net.Kill()
	synctest.Wait()
	n.disk, n.databases, n.process = n.disk.CrashClone(n.c.rng), vfs.MemDir(n.c.t), nil
	n.c.must(os.CopyFS(n.databases, os.DirFS(p.databases))) // the commits of bbolt count as atomic
	p.cancel()
}

func (n *node) wipe() {
	n.crash()
	n.disk, n.databases, n.wiped = newDisk(), vfs.MemDir(n.c.t), true
}

func (p *process) layout() *layout.Layout {
	if l := p.agent.Layout(); l != nil {
		return l
	}
	return p.c.file
}

func (p *process) catalogOptions() broker.CatalogOptions {
	o := broker.CatalogOptions{Group: "g0", Secret: secret}
	for _, m := range p.layout().Groups[0].Running() {
		o.Addresses = append(o.Addresses, m.Raft)
	}
	return o
}

func (p *process) Update(*layout.Layout) {
	for _, group := range p.Groups() {
		if b, _ := p.Broker(group); b != nil {
			o := broker.Options{Catalog: p.catalogOptions(), AutoCreateGroup: true, AdminAllow: []string{"10.0.0.0/8"}}
			if p.c.configure != nil {
				p.c.configure(&o)
			}
			if err := b.Reload(o); err != nil {
				p.c.t.Error(err)
			}
		}
	}
}

func (p *process) Groups() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.members))
}

func (p *process) Start(group string) {
	ctx, cancel := context.WithCancel(p.ctx)
	done := make(chan struct{})
	m := &member{stop: func() { cancel(); <-done }}
	m.broker, m.failure = p.open(p.layout().Group(group))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.members[group] = m
	p.c.running.Go(func() {
		defer close(done)
		if m.broker == nil {
			return
		}
		if err := m.broker.Run(ctx); err != nil && ctx.Err() == nil && !p.net.Killed() {
			p.c.t.Errorf("%s of %s ended: %v", p.name, group, err)
		}
	})
}

func (p *process) open(g *layout.Group) (_ *broker.Broker, err error) {
	self, dir, databases := g.Member(p.name), "/data/"+g.Name, filepath.Join(p.databases, g.Name)
	if _, err := p.disk.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if err := errors.Join(os.RemoveAll(databases), os.Mkdir(databases, 0o700)); err != nil {
			return nil, err
		}
	}
	o := broker.Options{
		Cluster: clusterName, Name: g.Name, Node: p.name, Advertise: self.Client, NameServers: []string{nameServer}, Dial: p.net.Dial,
		FS: p.disk, Dir: dir, RealDir: databases, AutoCreateGroup: true, AdminAllow: []string{"10.0.0.0/8"},
		Raft: raftlog.Options{Secret: secret, Dial: p.net.Dial, Level: p.level, SegmentBytes: 256 << 10, TailCacheBytes: 256 << 10, ReserveBytes: 1 << 20, EntryBytesMax: 64 << 10},
	}
	o.Raft.Room, o.Raft.Space.Accounts = p.agent.Room, &p.accounts
	if p.c.configure != nil {
		p.c.configure(&o)
	}
	if !p.c.alone {
		o.Catalog = p.catalogOptions()
	}
	for _, m := range g.Running() {
		o.Raft.Peers = append(o.Raft.Peers, raftlog.Peer{Name: m.Node, Address: m.Raft})
	}
	if o.Listener, err = p.net.Listen(self.Client); err != nil {
		return nil, err
	}
	if o.Raft.Listener, err = p.net.Listen(self.Raft); err != nil {
		return nil, errors.Join(err, o.Listener.Close())
	}
	return broker.New(o)
}

func (p *process) Stop(group string) {
	p.mu.Lock()
	m := p.members[group]
	delete(p.members, group)
	p.mu.Unlock()
	m.stop()
}

func (p *process) Broker(group string) (*broker.Broker, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.members[group]; m != nil {
		return m.broker, m.failure
	}
	return nil, errors.New("it has stopped")
}

func (p *process) Withdraw(ctx context.Context, group string) {
	for ctx.Err() == nil {
		if b, _ := p.Broker(group); b != nil {
			b.Withdraw(ctx)
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * hop):
		}
	}
}
