package process

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/config"
	groupstate "github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A process is ready when a client's first request gets the answer that it would get later. All signals follow that one
// decision: the log lines of RocketMQ, /readyz and with it dev up, the health socket, and systemd's notification.

const (
	// startPatience is how long a start waits for the whole cluster. After it, a member is ready without the other
	// members of its node, one NameServer is enough, and systemd is told in any case: the other machines may be started
	// only when systemctl start has returned here.
	startPatience = 5 * time.Second
	// probeTimeout is how long a NameServer may take to answer before it counts as down.
	probeTimeout = time.Second
	// unknownTopic is no valid topic name, so no NameServer has a route for it.
	unknownTopic = "raftmq.ready"
)

var (
	errStarting = errors.New("the process is starting")
	errNoPeers  = errors.New("it needs other nodes, or a promotion")
)

// startup is what the start of a process still waits for.
type startup struct {
	mu      sync.Mutex
	byGroup map[string]error // without the members that are ready; the key of a process without members is ""
	healthy bool             // health has returned nil
}

func (s *startup) set(group string, awaited error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byGroup == nil {
		s.byGroup = map[string]error{}
	}
	s.byGroup[group] = awaited
	if awaited == nil {
		delete(s.byGroup, group)
	}
}

// awaited is console.Options.Starting.
func (s *startup) awaited(group string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byGroup[group]
}

// health returns nil if every member is ready or has long been waiting for other nodes. Docker Swarm keeps a container
// out of DNS until it is healthy, so the nodes would never find each other. It stays nil afterwards, also between their
// arrival and the member's registration.
func (s *startup) health() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.healthy {
		return nil
	}
	for _, awaited := range s.byGroup {
		if !errors.Is(awaited, errNoPeers) {
			err = errors.Join(err, awaited)
		}
	}
	s.healthy = err == nil
	return err
}

// announce waits until the members are ready, and gives the signals.
func (m *members) announce(ctx context.Context) error {
	p := m.process
	probe := p.newProbe()
	defer probe.client.Close()

	tellSystemd, warned := sync.OnceFunc(p.notifier.ready), false
	pending, opened := slices.Clone(m.list()), time.Now()
	for len(pending) > 0 {
		if slices.ContainsFunc(pending, (*member).isOpening) {
			opened = time.Now()
		}
		patient := time.Since(opened) < startPatience
		probe.reset(patient)

		var ready []*member
		var waiting error
		for _, member := range pending {
			err := member.checkReady(ctx, probe)
			if err == nil {
				ready = append(ready, member)
				continue
			}
			if !member.failed() {
				if !patient && needsOthers(member.Status(), p.current()) {
					err = fmt.Errorf("%w; %w", err, errNoPeers)
				}
				waiting = errors.Join(waiting, err)
			}
			p.startup.set(member.group.Name, err)
		}

		if waiting == nil || !patient {
			if err := m.declareReady(ctx, ready); ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
			pending = slices.DeleteFunc(pending, func(member *member) bool { return slices.Contains(ready, member) })
			needsNoOthers := p.nameServerReady != nil // it is raftmq server
			if !needsNoOthers || slices.ContainsFunc(pending, (*member).isRebuilding) {
				tellSystemd()
			}
		}
		if waiting != nil && !patient && !warned {
			warned = true
			p.logger.Warn("not ready for clients yet", "reason", waiting)
		}
		if len(pending) > 0 && !wait.Sleep(ctx, probePause(opened)) {
			return nil
		}
	}

	tellSystemd()
	if err := m.afterReady(); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// needsOthers reports whether a member cannot serve by its own efforts: it waits for other nodes, or it is a standby.
func needsOthers(st broker.Status, c *config.Loaded) bool {
	isStandby := st.Raft.State == "waiting" && !c.Bootstrap
	return !st.Serving && (isStandby || len(c.Nodes()) > 1)
}

func probePause(since time.Time) time.Duration {
	return wait.Backoff(time.Since(since)/4, 20*time.Millisecond, 250*time.Millisecond)
}

// declareReady creates the topics and consumer groups that the process starts with, and logs the line that RocketMQ's
// users wait for.
func (m *members) declareReady(ctx context.Context, ready []*member) error {
	p := m.process
	for _, member := range ready {
		if member.removed.Err() != nil {
			p.startup.set(member.group.Name, nil)
			continue
		}
		if err := m.provision(ctx, member); err != nil {
			return err
		}
		p.startup.set(member.group.Name, nil)
		st, nameServers := member.Status(), strings.Join(p.config.Namesrv.Addrs, ";")
		p.logger.Info(fmt.Sprintf("The broker[%s, %s] boot success. serializeType=JSON and name server is %s", st.Name, st.Address, nameServers))
	}
	return nil
}

// isOpening reports whether the member is still reading its log and state, for which it needs no other machine.
// A rebuild does not count: it may take hours, for which neither the other members nor systemd can wait.
func (m *member) isOpening() bool {
	st := m.Status()
	return !st.Recovered && st.Rebuilding == "" && st.Raft.State != "waiting" && !m.failed() && m.removed.Err() == nil
}

func (m *member) isRebuilding() bool { return m.Status().Rebuilding != "" }

// checkReady returns what a client of the member would still miss, or nil.
func (m *member) checkReady(ctx context.Context, probe *probe) error {
	st := m.Status()
	switch {
	case m.removed.Err() != nil:
		return nil
	case st.Raft.State == "waiting":
		return fmt.Errorf("%s waits for its broker group: %s", st.Name, st.Raft.Waiting)
	case st.Rebuilding != "":
		return fmt.Errorf("%s is %s", st.Name, st.Rebuilding)
	case !st.Serving:
		return fmt.Errorf("%s is not serving yet", st.Name)
	case st.Withdrawn, st.Retirement == groupstate.Retired: // no route is to lead here
		return nil
	case !isRegistered(st):
		return fmt.Errorf("%s is not registered at a NameServer: %v", st.Name, st.NameServers)
	}
	return probe.check(ctx, st.Name)
}

func isRegistered(st broker.Status) bool {
	for _, result := range st.NameServers {
		if result == "ok" {
			return true
		}
	}
	return false
}

// announceProxy is announce for a process that is only a proxy.
func (p *process) announceProxy(ctx context.Context) error {
	probe := p.newProbe()
	defer probe.client.Close()
	tellSystemd, began := sync.OnceFunc(p.notifier.ready), time.Now()
	for warned := false; ; {
		patient := time.Since(began) < startPatience
		probe.reset(patient)
		err := probe.check(ctx, "")
		p.startup.set("", err)
		if err == nil {
			break
		}
		if !patient && !warned {
			warned = true
			p.logger.Warn("not ready for clients yet", "reason", err)
			tellSystemd()
		}
		if !wait.Sleep(ctx, probePause(began)) {
			return nil
		}
	}
	p.logger.Info(proxyReadyLine)
	tellSystemd()
	osproc.ReleaseStartupMemory()
	<-ctx.Done()
	return nil
}

// proxyReadyLine is what RocketMQ's proxy prints.
const proxyReadyLine = "rocketmq-proxy startup successfully"

// probe asks the NameServers what a client would ask first.
type probe struct {
	client    *remoting.Client
	addresses func() []string
	needsAll  bool           // it needs all of the NameServers that answer
	answers   []probedRoutes // since the last reset
}

// probedRoutes is what one NameServer has answered.
type probedRoutes struct {
	address string
	down    bool
	err     error
	groups  []protocol.BrokerData // that have registered their topics
}

func (p *process) newProbe() *probe {
	return &probe{
		client: remoting.NewClient(remoting.ClientOptions{
			Dial:     p.dial(),
			Language: protocol.Java,
			Version:  protocol.Version,
		}),
		addresses: func() []string { return p.lastRead().Namesrv.Addrs },
	}
}

// reset makes the next check ask again.
func (p *probe) reset(needsAll bool) { p.needsAll, p.answers = needsAll, nil }

// check returns nil if the NameServers have all routes, among them those of a broker group; "" stands for any.
func (p *probe) check(ctx context.Context, group string) error {
	if p.answers == nil {
		addresses := p.addresses()
		p.answers = make([]probedRoutes, len(addresses))
		var asking sync.WaitGroup
		for i, address := range addresses {
			asking.Go(func() { p.answers[i] = p.ask(ctx, address) })
		}
		asking.Wait()
	}
	var failures error
	anyComplete, anyIncomplete := false, false
	for _, a := range p.answers {
		if a.err == nil && group != "" && !slices.ContainsFunc(a.groups, func(g protocol.BrokerData) bool { return g.BrokerName == group }) {
			a.err = fmt.Errorf("the leader of %s has not registered", group)
		}
		if a.err == nil {
			anyComplete = true
			continue
		}
		anyIncomplete = anyIncomplete || !a.down
		failures = errors.Join(failures, fmt.Errorf("NameServer %s: %w", a.address, a.err))
	}
	if anyComplete && (!anyIncomplete || !p.needsAll) {
		return nil
	}
	return failures
}

// ask asks for a topic that does not exist, and for one that every broker group has.
func (p *probe) ask(ctx context.Context, address string) probedRoutes {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var resp *remoting.Command
	for _, topic := range []string{unknownTopic, message.SelfTestTopic} {
		var err error
		req := &remoting.Command{
			Code: protocol.CodeGetRouteInfoByTopic,
			Ext:  (&protocol.RouteHeader{Topic: topic}).AppendFields(nil),
		}
		if resp, err = p.client.Invoke(ctx, address, req); err != nil {
			return probedRoutes{address: address, down: true, err: err}
		}
		if resp.Code != protocol.Success && resp.Code != protocol.TopicNotExist {
			return probedRoutes{address: address, err: fmt.Errorf("%s; it may be waiting for other broker groups", resp.Remark)}
		}
	}
	if resp.Code != protocol.Success {
		return probedRoutes{address: address, err: errors.New("no leader has registered")}
	}
	var route protocol.TopicRouteData
	err := route.Decode(resp.Body)
	return probedRoutes{address: address, err: err, groups: route.BrokerDatas}
}
