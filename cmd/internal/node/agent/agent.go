package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/nodes/nodefile"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// The pause after a failed poll doubles from retryMin to retryMax, which is well below layout.DownAfter.
const (
	retryMin = 100 * time.Millisecond
	retryMax = 2 * time.Second
)

// Host is the process that runs the node's members.
type Host interface {
	// Update passes a new layout on, before members are started or stopped for it.
	Update(l *layout.Layout)
	// Groups returns the broker groups that have a member here.
	Groups() []string
	// Start starts a member, and restarts it whenever it fails.
	Start(group string)
	// Stop returns when the member has stopped.
	Stop(group string)
	// Broker returns a member's running broker, or nil and the reason why there is none.
	Broker(group string) (*broker.Broker, error)
	// Withdraw keeps a member away from clients and from leadership until ctx ends, also across its restarts.
	Withdraw(ctx context.Context, group string)
}

// Options configure an Agent.
type Options struct {
	Node   string
	FS     vfs.FS
	Dir    string                // the node's directory, which has one for each member
	Cached *layout.Layout        // with which the node has started, or nil
	File   func() *layout.Layout // what the cluster file says; calls do not overlap
	Linger time.Duration         // for how long clients may use an address that has left the routes
	// DiskLimits returns the highest store.disk_free_min and store.disk_reserve that apply to the node.
	DiskLimits func() (freeMin, reserve int64)
	Disks      *diskspace.Accounts // which the node's members share
	// Exchange sends a report to the catalog's leader, and returns the answer.
	Exchange func(ctx context.Context, report []byte) ([]byte, error)
	Logger   hclog.Logger
	// Identify completes each report with the node's identity. Accept may refuse an answer. Both are optional.
	Identify func(*layout.Report)
	Accept   func(*layout.Answer) error

	Own *layout.Registration // the addresses with which the node has started; optional
	// View returns a layout with the addresses that the node may use. Optional.
	View func(*layout.Layout) *layout.Layout
}

// Agent follows the layout on one node.
type Agent struct {
	options Options
	host    Host

	saving  sync.Mutex // held while a layout is compared and saved
	layout  atomic.Pointer[layout.Layout]
	changed wait.Bell
	stored  atomic.Bool   // the catalog had a layout when it last answered
	fetched atomic.Bool   // this process has got a layout from the catalog
	unsaved atomic.Value  // a string: layout.Report.Problem
	applied atomic.Uint64 // layout.Report.Applied
	drained sync.Map      // by broker group, layout.MemberReport.Drained
}

// New returns an agent. It starts nothing.
func New(o Options) *Agent {
	a := &Agent{options: o, changed: wait.NewBell()}
	a.layout.Store(o.Cached)
	return a
}

// Layout returns the newest layout, or nil if the cluster has none.
func (a *Agent) Layout() *layout.Layout { return a.layout.Load() }

// AwaitAdmission returns when the layout has this node, or with the error of ctx. It may be called before Run, while no
// member runs.
func (a *Agent) AwaitAdmission(ctx context.Context) error {
	a.poll(ctx, true, func() bool { l := a.Layout(); return l != nil && l.Has(a.options.Node) })
	return ctx.Err()
}

// Ask makes one attempt to get the layout, without the wait of a poll. It may be called before Run.
func (a *Agent) Ask(ctx context.Context) error {
	return a.exchange(ctx, &layout.Report{Step: &layout.Step{}})
}

// Request makes one attempt to have the catalog's leader add, remove or repair a member. It does not wait for the
// result.
func (a *Agent) Request(ctx context.Context, c layout.Command) error {
	return a.exchange(ctx, &layout.Report{Step: &layout.Step{}, Command: &c})
}

// Run follows the layout until ctx ends. It leaves the members running.
func (a *Agent) Run(ctx context.Context, host Host) {
	a.host = host
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { a.manageMembers(ctx) })
	a.poll(ctx, false, func() bool { return false })
}

// poll reports until done or the end of ctx. Failures are logged only if the node is joining or has a layout: a cluster
// that never uses one may run an older release, or lack the catalog group's secret.
func (a *Agent) poll(ctx context.Context, joining bool, done func() bool) {
	pause := retryMin
	answered := time.Now()
	warned := false
	for ctx.Err() == nil && !done() {
		err := a.exchange(ctx, a.report())
		if err == nil {
			pause = retryMin
			answered = time.Now()
			warned = false
			continue
		}
		if !warned && time.Since(answered) > layout.DownAfter && (joining || a.Layout() != nil) {
			a.options.Logger.Warn("cannot get the layout of the cluster; retrying", "error", err)
			warned = true
		}
		wait.Sleep(ctx, pause)
		pause = min(2*pause, retryMax)
	}
}

func (a *Agent) report() *layout.Report {
	r := &layout.Report{Applied: a.applied.Load()}
	r.Problem, _ = a.unsaved.Load().(string)
	l := a.Layout()
	if l != nil {
		r.ID, r.Version = l.ID, l.Version // before the members are looked at, so that their state is not older
	}
	if !a.stored.Load() {
		r.Cached = l
	}
	if a.host == nil {
		return r
	}
	r.Own, r.Restored = a.options.Own, a.restored()
	if room, known := a.Room(); known {
		r.Room = &room
	}
	file := a.options.File()
	for _, group := range a.host.Groups() {
		r.Members = append(r.Members, a.memberReport(group))
		isUnlisted := l != nil && (l.Group(group) == nil || l.Group(group).Member(a.options.Node) == nil)
		if group == file.Groups[0].Name || isUnlisted {
			r.File = file
		}
	}
	return r
}

func (a *Agent) memberReport(group string) layout.MemberReport {
	r := layout.MemberReport{Group: group}
	if id, ok := a.drained.Load(group); ok {
		r.Drained = id.(uint64)
	}
	b, failure := a.host.Broker(group)
	if b == nil {
		r.Problem = failure.Error()
		return r
	}
	s := b.Status()
	r.Problem = s.Raft.DiskFull
	r.LogStart = int64(s.Raft.FirstPosition)
	r.LogEnd = int64(s.Raft.NextPosition)
	r.Instance = string(s.Raft.Self)
	if s.Raft.UUID != "" {
		r.Lineage = b.Node().Lineage()
	}
	if s.Raft.State == "leader" {
		for _, m := range s.Raft.Members {
			r.Peers = append(r.Peers, layout.Peer{Node: m.ID.Name(), Instance: string(m.ID), Voter: m.Voter})
		}
		r.Term = uint64(s.Raft.Term)
		r.Level = s.Level
		r.Voters = voters(s.Raft.Members)
		r.MemberBytes, r.EmptyBytes = b.Node().MemberBytes(r.LogEnd-r.LogStart), b.Node().MemberBytes(0)
	}
	return r
}

// exchange sends a report. If it returns nil, Layout is at least as new as the catalog's was at the call.
func (a *Agent) exchange(ctx context.Context, r *layout.Report) error {
	r.Node = a.options.Node
	r.Resend = !a.fetched.Load()
	if l := a.Layout(); l != nil && r.Step != nil {
		r.ID, r.Version = l.ID, l.Version
	}
	if a.options.Identify != nil {
		a.options.Identify(r)
	}
	body, _ := json.Marshal(r) // plain structs always encode
	body, err := a.options.Exchange(ctx, body)
	if err != nil {
		return err
	}
	var answer layout.Answer
	if err := json.Unmarshal(body, &answer); err != nil {
		return err
	}
	if a.options.Accept != nil {
		if err := a.options.Accept(&answer); err != nil {
			return err
		}
	}
	a.stored.Store(answer.Stored)
	if answer.Layout != nil {
		return a.Save(answer.Layout)
	}
	return nil
}

// Save caches a layout and gives effect to it, unless the node has a later version of it.
func (a *Agent) Save(l *layout.Layout) error {
	a.saving.Lock()
	defer a.saving.Unlock()
	if a.options.View != nil {
		l = a.options.View(l)
	}
	if old := a.Layout(); old != nil && old.ID == l.ID && (old.Version > l.Version || bytes.Equal(old.Encode(), l.Encode())) {
		a.fetched.Store(true)
		return nil
	}
	if err := nodefile.Replace(a.options.FS, a.options.Dir, layout.FileName, l.Encode()); err != nil {
		err = fmt.Errorf("cannot save the layout: %w", err)
		a.unsaved.Store(err.Error())
		return err
	}
	a.unsaved.Store("")
	a.layout.Store(l)
	a.fetched.Store(true)
	a.changed.Ring()
	return nil
}
