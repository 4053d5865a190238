package founding

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// answerTime is how long a node or a NameServer may take to answer.
const answerTime = 2 * time.Second

// contact is the Raft port of a member. node is "" for a join address.
type contact struct{ node, group, address string }

// sign returns the text that the member registers. Without the signature, whoever can register could attract a
// handshake and relay it to a real member.
func (c contact) sign(secret []byte) string {
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintln(mac, "contact", c.node, c.group, c.address)
	return fmt.Sprintf("%s %s %x", c.node, c.address, mac.Sum(nil))
}

func parseContact(group, text string, secret []byte) (c contact, ok bool) {
	fields := strings.Fields(text)
	if len(fields) != 3 {
		return c, false
	}
	c = contact{fields[0], group, fields[1]}
	return c, hmac.Equal([]byte(text), []byte(c.sign(secret)))
}

// contactsOf returns the ports that a configuration knows.
func contactsOf(c *config.Loaded) (all []contact) {
	for i := range c.Brokers {
		for _, p := range c.Brokers[i].Peers {
			all = append(all, contact{p.ID, c.Brokers[i].Name, p.Raft})
		}
	}
	for _, address := range c.Join {
		all = append(all, contact{"", c.Brokers[0].Name, address})
	}
	return all
}

func byNode(all []contact) map[string][]contact {
	nodes := map[string][]contact{}
	for _, c := range all {
		key := cmp.Or(c.node, c.address)
		nodes[key] = append(nodes[key], c)
	}
	return nodes
}

func (n *Node) guest(c contact) broker.Guest {
	return broker.Guest{Group: c.group, Address: c.address, Secret: n.options.Secret(c.group), Dial: n.options.Dial}
}

// survey is what the nodes and the NameServers that could be reached have said.
type survey struct {
	nodes      []description     // the first is this node
	layout     *layout.Layout    // the newest one of this node's cluster, or nil
	registered map[string]string // by broker group, a NameServer that lists it
	reserved   map[string]string // by broker group, a NameServer which remembers that it requires a login
	silent     []string          // the nodes that have neither answered nor refused the connection
	oldRelease bool              // a member runs that cannot describe its node
}

// surveys lets the members of a node share a survey.
type surveys struct {
	begun  atomic.Uint64
	turn   wait.Lock // guards the rest
	number uint64
	last   *survey
}

// survey returns the result of a survey that began after the call. It is incomplete if ctx has ended.
func (n *Node) survey(ctx context.Context) *survey {
	before := n.surveys.begun.Load()
	n.surveys.turn.Lock()
	defer n.surveys.turn.Unlock()
	if n.surveys.number > before {
		return n.surveys.last
	}
	number := n.surveys.begun.Add(1)
	s := &surveyor{node: n, config: n.config(), asked: map[contact]bool{}}
	s.nodes = []description{n.describe()}
	s.registered = map[string]string{}
	s.reserved = map[string]string{}
	s.visit(ctx, contactsOf(s.config))
	s.visit(ctx, contactsOf(s.config.WithLayout(nil))) // the layout may be outdated
	for _, address := range s.config.Namesrv.Addrs {
		s.asking.Go(func() { s.askNameServer(ctx, address) })
	}
	s.asking.Wait()
	s.silent = slices.DeleteFunc(s.silent, func(name string) bool { // it may have answered at another address
		return s.anyNode(func(d description) bool { return d.Node == name })
	})
	s.dropReplaced(s.config.Brokers[0].Name)
	s.layout = newestLayout(s.nodes)
	if ctx.Err() == nil {
		n.surveys.number, n.surveys.last = number, &s.survey
	}
	return &s.survey
}

// dropReplaced forgets the nodes of a running cluster whose catalog group has been restored on new machines. Their
// layout and their names would keep the restored one from starting, and only its start stops them.
func (s *survey) dropReplaced(catalog string) {
	lineage := func(d description) identity.Lineage { return identity.ParseLineage(d.Lineages[catalog]) }
	takesOver := func(d description) bool {
		return d.Layout == nil && lineage(d).Origin() == identity.Restored &&
			s.anyNode(func(old description) bool { return old.Lineages[catalog] != "" && lineage(d).Supersedes(lineage(old)) })
	}
	if own := s.nodes[0]; own.Layout == nil && s.anyNode(takesOver) {
		s.nodes = slices.DeleteFunc(s.nodes, func(d description) bool {
			return d.NodeID != own.NodeID && (d.Layout != nil || d.Node == own.Node)
		})
	}
}

// surveyor makes one survey. It asks all nodes at once, also those of which it learns from the answers.
type surveyor struct {
	node   *Node
	config *config.Loaded
	asking sync.WaitGroup

	mu    sync.Mutex
	asked map[contact]bool
	survey
}

func (s *surveyor) visit(ctx context.Context, all []contact) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all = slices.DeleteFunc(all, func(c contact) bool {
		asked := s.asked[c]
		s.asked[c] = true
		return asked
	})
	for name, ports := range byNode(all) {
		s.asking.Go(func() { s.askNode(ctx, name, ports) })
	}
}

// askNode tries the ports of one node until one answers.
func (s *surveyor) askNode(ctx context.Context, name string, ports []contact) {
	limited, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	for _, port := range ports {
		text, err := s.node.guest(port).DescribeNode(limited)
		var d description
		if err == nil && json.Unmarshal(text, &d) == nil {
			s.take(ctx, d)
			return
		}
		s.mu.Lock()
		s.oldRelease = s.oldRelease || errors.Is(err, errors.ErrUnsupported)
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
			s.silent = append(s.silent, name)
		}
		s.mu.Unlock()
	}
}

func (s *surveyor) take(ctx context.Context, d description) {
	isShared := func(g config.Broker) bool {
		return (d.Layout != nil && d.Layout.Group(g.Name) != nil) || d.Lineages[g.Name] != ""
	}
	if (d.Layout != nil || len(d.Lineages) > 0) && !slices.ContainsFunc(s.config.Brokers, isShared) {
		return // another cluster uses the same NameServers and secret
	}
	s.mu.Lock()
	if !slices.ContainsFunc(s.nodes, func(known description) bool { return known.Node == d.Node && known.NodeID == d.NodeID }) {
		s.nodes = append(s.nodes, d)
	}
	s.mu.Unlock()
	if isNewer(d.Layout, s.config.Layout()) {
		s.visit(ctx, contactsOf(s.config.WithRegistered(d.Layout, "")))
	}
}

func (s *surveyor) askNameServer(ctx context.Context, address string) {
	var all []contact
	for group, listed := range s.registrations(ctx, address) {
		s.mu.Lock()
		if listed.Running {
			s.registered[group] = max(s.registered[group], address)
		}
		if listed.RequiresLogin {
			s.reserved[group] = max(s.reserved[group], address)
		}
		s.mu.Unlock()
		secret := s.node.options.Secret(group)
		for _, text := range listed.Contacts {
			if c, ok := parseContact(group, text, secret); ok {
				all = append(all, c)
			}
		}
	}
	s.visit(ctx, all)
}

// registrations returns the answer to protocol.CodeContacts. A NameServer that refuses it still lists its broker
// groups.
func (s *surveyor) registrations(ctx context.Context, address string) (groups map[string]protocol.GroupContacts) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	client := remoting.NewClient(remoting.ClientOptions{
		Dial:     s.node.options.Dial,
		Language: protocol.Java,
		Version:  protocol.Version,
	})
	defer client.Close()
	ext := protocol.Fields{}.Set(protocol.ContactsTicketsField, s.tickets()).Set(protocol.RegisterNodeField, s.node.options.Name)
	if secret, _ := s.config.Namesrv.LoadSecret(); len(secret) > 0 { // the members report an error
		ext = protocol.SignRegistration(protocol.RegistrationKey(secret), protocol.CodeContacts, ext, nil, uint64(time.Now().UnixNano()))
	}
	resp, err := client.Invoke(ctx, address, &remoting.Command{Code: protocol.CodeContacts, Ext: ext})
	if err != nil || (resp.Code == protocol.Success && json.Unmarshal(resp.Body, &groups) == nil) {
		return groups
	}
	var info protocol.ClusterInfo
	if resp, err = client.Invoke(ctx, address, &remoting.Command{Code: protocol.CodeGetBrokerClusterInfo}); err != nil || info.Decode(resp.Body) != nil {
		return nil
	}
	groups = map[string]protocol.GroupContacts{}
	for name := range info.BrokerAddrTable {
		groups[name] = protocol.GroupContacts{Running: true}
	}
	return groups
}

func (s *surveyor) tickets() string {
	var all []string
	for _, g := range s.config.Brokers {
		all = append(all, string(identity.NewTicket(s.config.Cluster, s.node.options.Secret(g.Name))))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

// newestLayout returns the newest layout of the first node's cluster. If that node has none, it is the cluster of most
// nodes, and in a tie the oldest.
func newestLayout(nodes []description) (newest *layout.Layout) {
	cluster := nodes[0].Cluster
	if cluster == "" {
		votes := map[identity.ClusterID]int{}
		for _, d := range nodes {
			if d.Cluster == "" {
				continue
			}
			if votes[d.Cluster]++; cmp.Or(cmp.Compare(votes[cluster], votes[d.Cluster]), cmp.Compare(d.Cluster, cluster)) < 0 {
				cluster = d.Cluster
			}
		}
	}
	for _, d := range nodes {
		if !differ(d.Cluster, cluster) && isNewer(d.Layout, newest) {
			newest = d.Layout
		}
	}
	return newest
}

// isNewer compares two layouts, which may be nil. A replaced catalog group may have gone on to any version, so its
// lineage comes first. Without a cluster id, only the versions of one layout are comparable.
func isNewer(l, than *layout.Layout) bool {
	switch {
	case l == nil || than == nil:
		return l != nil
	case hasLaterCatalog(l, than):
		return true
	}
	return !hasLaterCatalog(than, l) && l.Version > than.Version && (l.ID == than.ID || l.Cluster != "")
}

func hasLaterCatalog(l, than *layout.Layout) bool {
	if len(l.Groups) == 0 || len(than.Groups) == 0 {
		return false
	}
	ours, theirs := &l.Groups[0], &than.Groups[0]
	return ours.Name == theirs.Name && theirs.Lineage != "" && identity.ParseLineage(ours.Lineage).Supersedes(identity.ParseLineage(theirs.Lineage))
}
