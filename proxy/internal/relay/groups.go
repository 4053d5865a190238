package relay

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting"
)

const (
	// The NameServers are asked for the leaders every followPause, and every hurriedPause for hurryTime after a sign of a
	// fail-over.
	followPause  = time.Second
	hurriedPause = 150 * time.Millisecond
	hurryTime    = 3 * time.Second

	// watchEvery is how often overdue calls are looked for.
	watchEvery = 250 * time.Millisecond
	// A leader in use is probed every probePause. It is slow if a probe has waited for watchEvery, and silent after
	// silentAfter. The probe is given up after probeMax.
	probePause  = 500 * time.Millisecond
	silentAfter = 1500 * time.Millisecond
	probeMax    = 5 * time.Second
)

// probe is a request that no broker serves. Brokers say so at once and before they check credentials, of which the
// relay has none: those of remoting clients are valid only for the request that they came with.
var probe = &remoting.Command{Code: reqcode.Probe}

// groups follows the leaders of all broker groups.
type groups struct {
	cluster *brokers.Cluster
	ports   *ports
	prober  *remoting.Client
	logger  hclog.Logger

	hurried atomic.Int64 // when the last sign of a fail-over came, in Unix nanoseconds
	wake    wait.Bell    // of follow

	mu     sync.Mutex
	byName map[string]*group // all that a NameServer has ever named
}

// group is a broker group.
type group struct {
	name    string
	holding atomic.Bool // a link may have calls that wait for a connection, or a stale one

	mu      sync.Mutex
	leader  string        // the last address that the NameServers gave; "" if none yet
	changed chan struct{} // closed when leader changes
	listed  bool          // the NameServers gave one at the last look-up
	links   map[*link]struct{}

	probing    bool
	probed     time.Time // when the last probe was sent
	suspect    string    // the member that has not answered a probe
	unanswered time.Time // since when
}

func newGroups(cluster *brokers.Cluster, p *ports, logger hclog.Logger) *groups {
	return &groups{
		cluster: cluster,
		ports:   p,
		prober:  remoting.NewClient(remoting.ClientOptions{Dial: cluster.Dial, Logger: logger}),
		logger:  logger,
		wake:    wait.NewBell(),
		byName:  map[string]*group{},
	}
}

// find returns a broker group, or nil if no NameServer has named it.
func (gs *groups) find(name string) *group {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	return gs.byName[name]
}

// all returns the broker groups in the order of their names.
func (gs *groups) all() (all []*group) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(gs.byName)) {
		all = append(all, gs.byName[name])
	}
	return all
}

// hurry notes a sign of a fail-over.
func (gs *groups) hurry() {
	now := time.Now().UnixNano()
	if time.Duration(now-gs.hurried.Swap(now)) > hurryTime {
		gs.wake.Ring()
	}
}

// follow looks the leaders up until ctx ends.
func (gs *groups) follow(ctx context.Context) {
	wait.Repeat(ctx, gs.wake, func(context.Context) time.Duration {
		gs.refresh()
		if time.Since(time.Unix(0, gs.hurried.Load())) < hurryTime {
			return hurriedPause
		}
		return followPause
	})
}

// refresh looks the leaders up, and opens the ports of new broker groups, among them the named ones. A broker group
// that the NameServers do not know keeps its last address, because they may just have started.
func (gs *groups) refresh(named ...string) {
	leaders, err := gs.cluster.Leaders()
	if err != nil {
		gs.logger.Debug("leaders not looked up", "error", err)
		return
	}

	gs.mu.Lock()
	for _, name := range slices.AppendSeq(named, maps.Keys(leaders)) {
		if gs.byName[name] == nil {
			gs.byName[name] = &group{name: name, changed: make(chan struct{}), links: map[*link]struct{}{}}
		}
	}
	gs.mu.Unlock()

	var names []string
	for _, g := range gs.all() {
		names = append(names, g.name)
		if former := g.setLeader(leaders[g.name]); former != "" {
			gs.logger.Info("following a broker group to another member", "broker", g.name, "from", former, "to", leaders[g.name])
			gs.prober.CloseAddr(former)
		}
	}
	gs.ports.open(names)
}

// watch probes the leaders and ends overdue calls until ctx ends.
func (gs *groups) watch(ctx context.Context) {
	for wait.Sleep(ctx, watchEvery) {
		for _, g := range gs.all() {
			silence := g.silence(g.address())
			if silence >= watchEvery {
				gs.hurry()
			}
			if g.holding.Swap(false) || silence >= silentAfter {
				g.sweep()
			}
			gs.probe(g)
		}
	}
}

func (gs *groups) probe(g *group) {
	address, isDue := g.beginProbe()
	if !isDue {
		return
	}
	gs.prober.Go(address, probe, probeMax, func(_ *remoting.Command, err error) {
		if err != nil {
			gs.prober.CloseAddr(address) // after a partition, TCP could take minutes to try again
		}
		g.endProbe(address, err == nil)
	})
}

// setLeader takes the result of a look-up, and returns the address that it has replaced, if any.
func (g *group) setLeader(address string) (former string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.listed = address != ""
	if !g.listed || address == g.leader {
		return ""
	}
	former, g.leader, g.probing = g.leader, address, false
	close(g.changed)
	g.changed = make(chan struct{})
	return former
}

// watchLeader returns the leader's address, and a channel that is closed when that changes.
func (g *group) watchLeader() (address string, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.leader, g.changed
}

func (g *group) address() string {
	address, _ := g.watchLeader()
	return address
}

func (g *group) isListed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.listed
}

// beginProbe reports whether a probe is due, and notes that it is sent.
func (g *group) beginProbe() (address string, isDue bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.links) == 0 {
		g.suspect = ""
	}
	if g.probing || len(g.links) == 0 || !g.listed || time.Since(g.probed) < probePause {
		return "", false
	}
	g.probing, g.probed = true, time.Now()
	if g.suspect != g.leader {
		g.suspect, g.unanswered = g.leader, g.probed
	}
	return g.leader, true
}

func (g *group) endProbe(address string, isAnswered bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if address == g.leader {
		g.probing = false
	}
	if isAnswered && address == g.suspect {
		g.suspect = ""
	}
}

// silence returns for how long a member has not answered a probe.
func (g *group) silence(address string) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.suspect == "" || g.suspect != address {
		return 0
	}
	return time.Since(g.unanswered)
}

func (g *group) add(l *link) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.links[l] = struct{}{}
}

func (g *group) remove(l *link) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.links, l)
}

// sweep ends the overdue calls of all links.
func (g *group) sweep() {
	silence := g.silence(g.address())
	g.mu.Lock()
	links := slices.Collect(maps.Keys(g.links))
	g.mu.Unlock()
	for _, l := range links {
		l.sweep(silence)
	}
}
