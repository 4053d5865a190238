package namesrv

import (
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// contactTime is how long a running broker may take to notice a NameServer that has started. It tries once in each
// heartbeat interval, which is a second by default.
const contactTime = 1200 * time.Millisecond

// expectation is what a NameServer that has just started knows about the broker groups that are still to come.
//
// Its options and the members' rosters name the broker groups of a cluster. But independent clusters may share a
// NameServer, as the masters of a compose file do. Therefore it also waits for as many broker groups as any member
// remembers from before, which members do across their own restarts. Only if none remembers is this a first start.
type expectation struct {
	names     []string
	clusterOf map[string]string // by name
	last      roster            // most registrations repeat it
	count     int               // the highest protocol.RegisterGroupCountField
	uncounted bool              // a member was registered here before, and was told no number
}

func newExpectation(cluster string, names []string) expectation {
	e := expectation{clusterOf: map[string]string{}}
	e.add(cluster, names, len(names))
	return e
}

func (e *expectation) add(cluster string, names []string, groupsMax int) {
	for _, name := range names {
		if !e.isNamed(name) && len(e.names) < groupsMax {
			e.names, e.clusterOf[name] = append(e.names, name), cluster
		}
	}
}

func (e *expectation) isNamed(group string) bool {
	_, ok := e.clusterOf[group]
	return ok
}

// learn takes in a registration, up to groupsMax broker groups.
func (e *expectation) learn(reg *registration, groupsMax int) {
	if r := reg.roster; r != e.last {
		e.last = r
		e.add(reg.cluster, slices.Concat(namesIn(r.serving), namesIn(r.creating), namesIn(r.planned)), groupsMax)
	}
	e.count = max(e.count, min(reg.groupCount, groupsMax))
	e.uncounted = e.uncounted || reg.groupCount == protocol.GroupCountUnknown
}

// lacksGroupsLocked reports whether a broker group is known to be missing from the routes. It asks for s.mu.
func (s *Server) lacksGroupsLocked() bool {
	e := &s.mu.expected
	hadMore := len(s.opts.Groups) == 0 && s.mu.routedGroups < e.count
	return hadMore || !s.mu.table.registeredLeaders(e.names, e.clusterOf)
}

// hasAllGroupsLocked reports whether every broker group has registered its topics. It asks for s.mu.
//
// A NameServer without a cluster file may serve any cluster. It is certain only when all running brokers have had time
// to come, and each belongs to a cluster whose broker groups it was told. RocketMQ's brokers do not tell them.
func (s *Server) hasAllGroupsLocked(now time.Time) bool {
	if s.lacksGroupsLocked() {
		return false
	}
	if len(s.opts.Groups) > 0 {
		return true
	}
	e := &s.mu.expected
	if len(e.names) == 0 || e.uncounted || now.Sub(s.mu.started) < contactTime {
		return false
	}
	for name := range s.mu.table.groups {
		if !e.isNamed(name) {
			return false
		}
	}
	return true
}

// countGroupsLocked sets s.mu.routedGroups, which a NameServer with a cluster file does not need. It asks for s.mu.
func (s *Server) countGroupsLocked() {
	if len(s.opts.Groups) > 0 {
		return
	}
	s.mu.routedGroups = 0
	for _, g := range s.mu.table.groups {
		if len(g.members) > 0 && g.tableTerm >= 0 {
			s.mu.routedGroups++
		}
	}
}

// groupCountLocked returns the protocol.RegisterGroupCountField of a response. It asks for s.mu.
func (s *Server) groupCountLocked() protocol.Field {
	count := 0 // during the wait, members keep the number that they have
	if s.readyLocked(s.clock.Now()) {
		count = s.mu.routedGroups
	}
	return protocol.Field{Key: protocol.RegisterGroupCountField, Value: strconv.Itoa(count)}
}
