package console

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Nodes is the status of a cluster, collected from its admin ports.
type Nodes struct {
	Members []NodeMember    `json:"members"` // in order of group and node
	Raft    map[string]Raft `json:"raft"`    // group → the view of its leader, or of who answered
	Silent  []string        `json:"silent"`  // admin addresses that did not answer, with the reason
	Alarms  []string        `json:"alarms"`  // what an operator should look at; only in answers of GET /v1/nodes
	Faults  []*Sentence     `json:"faults"`  // the same, with its parts
	Known   []string        `json:"-"`       // broker groups that a node knows, also without a member that answered
	Retired []string        `json:"-"`       // broker groups that are retired; the other fields leave them out
	Denied  []*DeniedError  `json:"-"`       // the refusals of those among Silent that run, but want other credentials

	Floating []FloatingAddress `json:"floating,omitempty"` // who holds each floating address
	// Certificates are those that expire soon.
	Certificates []Certificate `json:"expiring_certificates,omitempty"`
	Awaited      []string      `json:"-"` // those among Known that are in a Process.Awaited

	credentials *Credentials       // with which they were asked
	failures    map[string]error   // by admin address, why it did not answer
	merged      map[memberKey]bool // the elements of Members
}

// memberKey identifies a running member, at whichever address it was asked.
type memberKey struct {
	group, node, id string
	pid             int
}

// Client returns a client of an admin port, with the credentials with which the nodes were found.
func (c *Nodes) Client(address string) Client { return c.credentials.Client(address) }

// Credentials returns the credentials with which the nodes were found; nil for none.
func (c *Nodes) Credentials() *Credentials { return c.credentials }

// DeniedError says that an admin port answers, and wants other credentials.
type DeniedError struct {
	Address string
	Err     error
}

func (e *DeniedError) Error() string {
	prefix := "admin port " + e.Address + ": "
	return prefix + strings.TrimPrefix(fmt.Sprint(e.Err), prefix)
}

func (e *DeniedError) Unwrap() error { return e.Err }

// NodeMember is one member with the admin port at which it was found.
type NodeMember struct {
	MemberView
	Admin   string    `json:"admin"`
	PID     int       `json:"pid"`
	Version string    `json:"version"` // the version of the process
	Started time.Time `json:"started,omitzero"`
}

// peerTimeout limits one query to another admin port or to a NameServer.
const peerTimeout = 2 * time.Second

// LookAt discovers a cluster. It queries the admin ports in start in parallel, and then the ports that their responses
// name.
func LookAt(ctx context.Context, start []string) *Nodes {
	return (*Credentials)(nil).LookAt(ctx, start)
}

// LookAt is the function LookAt with credentials.
func (c *Credentials) LookAt(ctx context.Context, start []string) *Nodes {
	return c.lookAt(ctx, start, &hungPorts{})
}

func (c *Credentials) lookAt(ctx context.Context, start []string, hung *hungPorts) *Nodes {
	found := &Nodes{Raft: map[string]Raft{}, credentials: c, failures: map[string]error{}, merged: map[memberKey]bool{}}
	asked := map[string]bool{}
	for next := start; len(next) > 0; {
		answers := make([]portAnswer, len(next))
		var wg sync.WaitGroup
		for i, address := range next {
			asked[address] = true
			wg.Go(func() {
				timeout := hung.timeout(address)
				answers[i] = askPort(ctx, c.Client(address), timeout)
				if err := answers[i].err; err == nil || timeout == peerTimeout { // missing the short timeout proves nothing
					hung.note(address, err)
				}
			})
		}
		wg.Wait()

		next = nil
		for _, answer := range answers {
			for _, address := range found.merge(answer) {
				if address != "" && !asked[address] && !slices.Contains(next, address) {
					next = append(next, address)
				}
			}
		}
	}

	dropRetired(found)
	slices.SortStableFunc(found.Members, func(x, y NodeMember) int { return strings.Compare(x.Group+"/"+x.Node, y.Group+"/"+y.Node) })
	return found
}

type portAnswer struct {
	address string
	process Process
	raft    []Raft
	err     error
}

func askPort(ctx context.Context, port Client, timeout time.Duration) portAnswer {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	a := portAnswer{address: port.Address}
	if a.process, a.err = port.Process(ctx); a.err != nil {
		return a
	}
	for _, m := range a.process.Members {
		r, err := port.Raft(ctx, m.Group)
		if err != nil {
			a.err = err
			return a
		}
		a.raft = append(a.raft, r)
	}
	return a
}

// merge adds the response of one admin port, and returns the admin addresses that it names.
func (c *Nodes) merge(a portAnswer) []string {
	if IsDenied(a.err) {
		denied := &DeniedError{Address: a.address, Err: a.err}
		a.err, c.Denied = denied, append(c.Denied, denied)
	}
	if a.err != nil {
		c.Silent, c.failures[a.address] = append(c.Silent, a.err.Error()), a.err
		return nil
	}

	c.Known, c.Awaited = slices.Concat(c.Known, a.process.Groups, a.process.Awaited), append(c.Awaited, a.process.Awaited...)
	c.Floating = mergeFloating(c.Floating, a.process.Floating)
	for _, one := range a.process.Certificates {
		if !slices.Contains(c.Certificates, one) {
			c.Certificates = append(c.Certificates, one)
		}
	}

	others := slices.Clone(a.process.Admins)
	for i, m := range a.process.Members {
		if key := (memberKey{m.Group, m.Node, m.ID, a.process.PID}); !c.merged[key] { // else it was asked at another address: loopback, and that which others use
			c.merged[key] = true
			c.Members = append(c.Members, NodeMember{
				MemberView: m,
				Admin:      a.address,
				PID:        a.process.PID,
				Version:    a.process.Version,
				Started:    a.process.Started,
			})
		}
		r := a.raft[i]
		known, ok := c.Raft[m.Group]
		isLatestLeader := m.Role == "leader" && r.Term >= known.Term
		if !ok || len(known.Members) == 0 || isLatestLeader {
			c.Raft[m.Group] = r
		}
		for _, p := range r.Members {
			others = append(others, p.Admin)
		}
	}
	return others
}

// dropRetired forgets the retired broker groups, and the silent admin ports that only they have named. Their members
// may run or not.
func dropRetired(c *Nodes) {
	for i := range c.Members {
		c.Retired = append(c.Retired, c.Members[i].RetiredGroups...)
	}
	slices.Sort(c.Retired)
	if c.Retired = slices.Compact(c.Retired); len(c.Retired) == 0 {
		return
	}
	before := c.Ports()
	c.Members = slices.DeleteFunc(c.Members, func(m NodeMember) bool { return slices.Contains(c.Retired, m.Group) })
	maps.DeleteFunc(c.Raft, func(group string, _ Raft) bool { return slices.Contains(c.Retired, group) })
	after := c.Ports()
	for _, port := range before {
		if err := c.failures[port]; err != nil && !slices.Contains(after, port) {
			c.Silent = slices.DeleteFunc(c.Silent, func(why string) bool { return why == err.Error() })
		}
	}
}

// Groups are the names of the groups that were found, sorted.
func (c *Nodes) Groups() []string {
	var names []string
	listed := map[string]bool{}
	for i := range c.Members {
		if group := c.Members[i].Group; !listed[group] {
			names, listed[group] = append(names, group), true
		}
	}
	return names
}

// membersByGroup returns the members that answered, by broker group.
func (c *Nodes) membersByGroup() map[string][]NodeMember {
	all := map[string][]NodeMember{}
	for _, m := range c.Members {
		all[m.Group] = append(all[m.Group], m)
	}
	return all
}

// Unseen are the groups of which no member answered, sorted.
func (c *Nodes) Unseen() []string {
	seen := c.membersByGroup()
	all := slices.DeleteFunc(slices.Clone(c.Known), func(group string) bool { return len(seen[group]) > 0 || slices.Contains(c.Retired, group) })
	slices.Sort(all)
	return slices.Compact(all)
}

// Leader is the serving leader of a group with the highest term, nil if none was found. Of separate copies in the same
// term, it is the one that c.Raft describes.
func (c *Nodes) Leader(group string) *NodeMember {
	var best *NodeMember
	for i := range c.Members {
		m := &c.Members[i]
		if m.Group != group || m.Role != "leader" {
			continue
		}
		winsTie := best != nil && m.Term == best.Term && !c.InGroup(group, best.ID)
		if best == nil || m.Term > best.Term || winsTie {
			best = m
		}
	}
	return best
}

// HiddenLeader returns the node that leads a broker group according to its members, if that node's admin port is
// unknown. Otherwise it returns "".
func (c *Nodes) HiddenLeader(group string) string {
	for _, p := range c.Raft[group].Members {
		if p.Leader && p.Admin == "" && c.Leader(group) == nil {
			return p.Node
		}
	}
	return ""
}

// Ports are the admin ports that answered, and those that they name.
func (c *Nodes) Ports() (all []string) {
	for _, m := range c.Members {
		all = append(all, m.Admin)
	}
	for _, r := range c.Raft {
		for _, p := range r.Members {
			if p.Admin != "" {
				all = append(all, p.Admin)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
