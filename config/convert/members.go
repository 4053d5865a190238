package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/config"
)

const (
	clientPort = 10911 // RocketMQ's listenPort
	raftPort   = 40911 // the port of the first member on a host
)

// member is one broker of a group, as its file or the dLegerPeers of the others tell.
type member struct {
	file   *file // nil: there is none
	id     string
	rank   int // brokerId
	host   string
	client int
	raft   string
}

// groupOf is the broker name of a file.
func groupOf(f *file) string {
	if f.group != "" {
		return f.group
	}
	for _, key := range []string{"brokerName", "dLegerGroup"} {
		if group, err := name(f.value(key)); err == nil {
			return group
		}
	}
	group, _ := name(strings.TrimSuffix(f.name[strings.LastIndexAny(f.name, `/\`)+1:], ".conf"))
	return cmp.Or(group, "broker-a")
}

func (c *conversion) filesOf(group string) (out []*file) {
	for _, f := range c.files {
		if groupOf(f) == group {
			out = append(out, f)
		}
	}
	return out
}

// members makes the groups with their peers.
func (c *conversion) members(hosts []string) {
	c.joinDLedgerGroups()
	missing := c.hosts(hosts)
	if len(missing) > 0 {
		c.problems = append(c.problems, config.Problem{
			Origin:  strings.Join(missing, ", "),
			Message: "brokerIP1 is not set, so the broker's address is unknown; RocketMQ uses the machine's first network interface",
			Hint:    "add --hosts with an address for each of these files, in this order: --hosts 10.0.0.10,10.0.0.11",
		})
		return
	}
	if !slices.ContainsFunc(c.files, func(f *file) bool { return f.value("namesrvAddr") != "" }) {
		c.note("namesrvAddr", "not set in any file: list the NameServers in namesrv addrs, or set NAMESRV_ADDR for the brokers")
	}

	nodes := nodes{}
	for _, f := range c.files {
		b, isNew := c.newGroup(f)
		if !isNew {
			continue
		}

		group := b.Name
		files := c.filesOf(group)
		preferred := c.agreed(files, "preferredLeaderId")
		for _, m := range c.membersOf(files) {
			node := nodes.of(&m, group)
			b.Peers = append(b.Peers, config.Peer{ID: node, Raft: m.raft, Client: config.JoinAddress(m.host, m.client)})
			if preferred != nil && preferred.value == m.id {
				b.Raft.PreferredLeader = node
			}
		}

		if n := len(b.Peers); n%2 == 0 {
			c.remarks = append(c.remarks, Remark{
				Places: []string{files[0].name},
				Key:    "brokerName",
				Value:  group,
				Text:   fmt.Sprintf("%d members tolerate only %d failures: add a peer on another machine", n, (n-1)/2),
				file:   files[0].number,
			})
		}
		c.config.Brokers = append(c.config.Brokers, b)
	}
}

// newGroup returns the broker group of a file, unless the configuration has it already.
func (c *conversion) newGroup(f *file) (_ config.Broker, isNew bool) {
	group := groupOf(f)
	if slices.ContainsFunc(c.config.Brokers, func(b config.Broker) bool { return b.Name == group }) {
		return config.Broker{}, false
	}
	if e := f.find("brokerName"); e != nil && e.value != group {
		c.remark(e, "called "+group+" here: a name has letters, digits, - and _")
	}
	b := config.DefaultBroker()
	b.Name = group
	return b, true
}

// containers refuses the file of a broker container, which only lists the files of its brokers.
func (c *conversion) containers() {
	for _, f := range c.files {
		if e := f.find("brokerConfigPaths"); e != nil && f.find("brokerName") == nil {
			c.problem(e, "this is the file of a broker container, not of a broker", "convert the files that it lists instead")
		}
	}
}

// joinDLedgerGroups puts the members of one DLedger group into one broker group, even if each has its own brokerName,
// as in apache/rocketmq-docker.
func (c *conversion) joinDLedgerGroups() {
	first := map[string]*file{}
	for _, f := range c.files {
		peers := normal(f.value("dLegerPeers"))
		if !f.isOn("enableDLegerCommitLog") || peers == "" {
			continue
		}
		key := f.value("dLegerGroup") + " " + peers
		first[key] = cmp.Or(first[key], f)
		if e, group := f.find("brokerName"), groupOf(first[key]); e != nil && groupOf(f) != group {
			f.group = group
			c.remark(e, "called "+group+" here: the members of a broker group share one name")
		}
	}
}

// hasLocalController reports whether a broker runs under a Controller on its own machine, as in RocketMQ's quick start.
// So do all members of its group then.
func hasLocalController(f *file) bool {
	host, _, err := config.SplitAddress(strings.Split(f.value("controllerAddr"), ";")[0])
	return f.isOn("enableControllerMode") && err == nil && config.IsLoopback(host)
}

// hosts gives the files without an address one of those given, and returns the names of those that have none.
func (c *conversion) hosts(given []string) (missing []string) {
	if len(given) == 0 && !slices.ContainsFunc(c.files, func(f *file) bool { return !hasLocalController(f) || f.value("brokerIP1") != "" }) {
		given = slices.Repeat([]string{"127.0.0.1"}, len(c.files))
		c.note("brokerIP1", "not set, and the Controller is on loopback: the members are on 127.0.0.1. For clients on other machines, convert with --hosts")
	}
	for _, f := range c.files {
		if f.value("brokerIP1") != "" || (f.isOn("enableDLegerCommitLog") && f.value("dLegerPeers") != "") {
			continue
		}
		if len(given) == 0 {
			missing = append(missing, f.name)
			continue
		}
		f.entries = slices.DeleteFunc(f.entries, func(e entry) bool { return e.key == "brokerIP1" }) // it is empty
		f.entries = append(f.entries, entry{file: f, key: "brokerIP1", value: strings.TrimSpace(given[0])})
		given = given[1:]
	}
	return missing
}

// membersOf lists the members of one group: as dLegerPeers has them, or by brokerId.
func (c *conversion) membersOf(files []*file) []member {
	var out []member
	if peers := c.agreed(files, "dLegerPeers"); peers != nil && files[0].isOn("enableDLegerCommitLog") {
		out = c.ofDLedger(files, peers)
	} else {
		controlled := slices.ContainsFunc(files, func(f *file) bool { return f.isOn("enableControllerMode") })
		for _, f := range files {
			m := c.ofFile(f)
			m.rank = c.rank(f, controlled)
			out = append(out, m)
		}
		slices.SortStableFunc(out, func(a, b member) int { return cmp.Compare(a.rank, b.rank) })
	}
	for i, m := range out {
		c.reachable(&m)
		for _, other := range out[:i] {
			c.distinct(&other, &m)
		}
	}
	return out
}

// rank is the place of a member in its group: its brokerId, or under a Controller, which assigns the ids itself, the
// place of its file.
func (c *conversion) rank(f *file, controlled bool) int {
	if !controlled {
		return c.number(f, "brokerId", 0)
	}
	if e := f.find("brokerId"); e != nil {
		c.remark(e, "left out: a Controller ignores it, too. The members are in the order of their files")
	}
	return f.number
}

// reachable complains about an address of a member that a cluster file may not have.
func (c *conversion) reachable(m *member) {
	if m.file == nil {
		return // ofDLedger has checked its address
	}
	for _, a := range []struct{ address, hostKey, portKey string }{{config.JoinAddress(m.host, m.client), "brokerIP1", "listenPort"},
		{m.raft, "brokerIP2", "haListenPort"}} {
		err := config.CheckForm("address", a.address)
		e := m.file.find(a.hostKey)
		if err == nil {
			if e != nil && strings.ContainsAny(e.value, "${}<>%") {
				c.remark(e, "this looks like a placeholder: replace it in the peer's addresses")
			}
			continue
		}

		if strings.HasSuffix(a.address, ":0") {
			e = m.file.find(a.portKey)
		}
		e = cmp.Or(e, &m.file.entries[0])
		message, hint, _ := strings.Cut(err.Error(), "\n")
		if strings.Contains(e.value, "#") {
			hint = "a comment needs a line of its own"
		} else if e.key == a.hostKey {
			hint = "write the broker's IP address or host name, without a port"
		}
		if !slices.ContainsFunc(c.problems, func(p config.Problem) bool { return p.Origin == e.file.name && p.Line == e.line }) {
			c.problem(e, e.key+": "+message, hint)
		}
		return
	}
}

// distinct complains about two files that cannot be those of two members.
func (c *conversion) distinct(a, b *member) {
	if a.file == nil || b.file == nil {
		return
	}
	key := "brokerId"
	switch {
	case a.id != "" && a.id == b.id:
		key = "dLegerSelfId"
	case a.id == "" && a.rank == b.rank:
	case a.host == b.host && a.client == b.client:
		key = "listenPort"
	default:
		return
	}
	at, other := b.file.find(key), a.file.find(key)
	if at == nil { // both have the default
		at, other = &b.file.entries[0], &a.file.entries[0]
	}
	place := a.file.name
	if other != nil {
		place = other.place()
	}
	c.problem(at, fmt.Sprintf("two brokers of %s have the same %s, here and in %s", groupOf(a.file), key, place), "is one file a copy of the other?")
}

func (c *conversion) ofFile(f *file) member {
	m := member{
		file:   f,
		id:     f.value("dLegerSelfId"),
		host:   f.value("brokerIP1"),
		client: c.number(f, "listenPort", clientPort),
	}
	port := m.client + raftPort - clientPort // several members on one host have several ports
	if port > 65535 {
		port = m.client + 1
	}
	m.raft = config.JoinAddress(cmp.Or(f.value("brokerIP2"), m.host), c.number(f, "haListenPort", port))
	return m
}

// ofDLedger reads "n0-10.0.0.10:40911;n1-…". The first - ends the id.
func (c *conversion) ofDLedger(files []*file, peers *entry) (out []member) {
	for _, text := range strings.FieldsFunc(peers.value, func(r rune) bool { return r == ';' }) {
		id, address, _ := strings.Cut(strings.TrimSpace(text), "-")
		host, _, err := config.SplitAddress(address)
		if err != nil || id == "" || config.CheckForm("address", address) != nil {
			c.problem(peers, fmt.Sprintf("dLegerPeers has %q, which is not a valid member", text), "write n0-10.0.0.10:40911;n1-10.0.0.11:40911;…")
			continue
		}
		m := member{id: id, host: host, client: clientPort, raft: address}
		if i := slices.IndexFunc(files, func(f *file) bool { return f.value("dLegerSelfId") == id }); i >= 0 {
			m.file = files[i]
			m.client = c.number(files[i], "listenPort", clientPort)
			m.host = cmp.Or(files[i].value("brokerIP1"), host)
		} else {
			m.client = unusedClientPort(host, out)
			c.remark(peers, "no file of "+id+" was given: its port for clients is taken to be "+strconv.Itoa(m.client))
		}
		out = append(out, m)
	}
	for _, f := range files {
		if id := f.find("dLegerSelfId"); id != nil && !slices.ContainsFunc(out, func(m member) bool { return m.id == id.value }) {
			c.problem(id, fmt.Sprintf("dLegerSelfId %q is not listed in dLegerPeers in %s", id.value, peers.place()), "")
		}
	}
	return out
}

// unusedClientPort guesses the port of a member without a file: the usual one, or a later one if other members share
// its host.
func unusedClientPort(host string, earlier []member) int {
	port := clientPort
	for slices.ContainsFunc(earlier, func(m member) bool { return m.host == host && m.client == port }) {
		port += 10
	}
	return port
}

func (c *conversion) number(f *file, key string, otherwise int) int {
	e := f.find(key)
	if e == nil {
		return otherwise
	}
	n, err := strconv.ParseUint(e.value, 10, 16)
	if err != nil {
		c.problem(e, fmt.Sprintf("%s is %q, not a number from 0 to 65535", key, e.value), "")
	}
	return int(n)
}

// nodes are the names of the machines' processes. A node has one member of each group at most.
type nodes []node

type node struct {
	name, host string
	groups     []string
}

// of returns the node that a member belongs to. DLedger's ids stay where no two machines have the same.
func (all *nodes) of(m *member, group string) string {
	taken := map[string]bool{}
	for i := range *all {
		n := &(*all)[i]
		if n.host == m.host && !slices.Contains(n.groups, group) {
			n.groups = append(n.groups, group)
			return n.name
		}
		taken[n.name] = true
	}
	id, err := name(m.id)
	for i := 0; err != nil || taken[id]; i++ {
		id, err = "n"+strconv.Itoa(i), nil
	}
	*all = append(*all, node{id, m.host, []string{group}})
	return id
}
