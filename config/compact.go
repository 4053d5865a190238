package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// The keys of the compact form. They exist only in files: the loader expands them into the broker blocks.
const (
	nodesKey      = "nodes"
	defaultsKey   = "defaults"
	portOffsetKey = "port_offset"
)

const portMax = 65535

// withCompactForm returns the schema of a file, given that of a Config.
func (s *schema) withCompactForm() *schema {
	file := &schema{slices.Clone(s.fields)}
	brokers := file.find("broker")
	nodes := *brokers.block.find("peer")
	nodes.name = nodesKey
	defaults := field{name: defaultsKey, kind: block, block: brokers.block.settings()}
	offset := field{name: portOffsetKey, kind: integer, min: int64(0), max: int64(portMax)}
	brokers.block = &schema{append(slices.Clone(brokers.block.fields), offset)}
	file.fields = append(file.fields, nodes, defaults)
	return file
}

// settings returns s without its label and its lists of blocks.
func (s *schema) settings() *schema {
	return &schema{slices.DeleteFunc(slices.Clone(s.fields), func(f field) bool { return f.isLabel || f.kind == blocks })}
}

// take removes a member of an object and returns it, or nil.
func (t *tree) take(name string) *member {
	m := t.find(name)
	if m == nil {
		return nil
	}
	taken := *m
	t.members = slices.DeleteFunc(t.members, func(m member) bool { return m.name == name })
	return &taken
}

// expand replaces the compact form in a checked file: every broker group gets the defaults that it does not override,
// and the nodes if it has no peers.
func (c *checker) expand(file *tree) {
	nodes, defaults := file.take(nodesKey), file.take(defaultsKey)
	var groups []*tree
	if m := file.find("broker"); m != nil {
		groups = m.tree.items
	}
	usesNodes := false
	for _, g := range groups {
		key, offset := fmt.Sprint("broker.", g.find("name").tree.value), g.take(portOffsetKey)
		if defaults != nil {
			c.inherit(g, defaults.tree, key, defaultsKey)
		}
		if nodes != nil && g.find("peer") == nil {
			usesNodes = true
			g.members = append(g.members, member{name: "peer", tree: c.peers(nodes.tree, key, offset)})
		} else if offset != nil && !c.hasProblem(nodesKey) {
			c.problem(key, offset.at, "port_offset applies only to a broker group that takes its peers from nodes", "remove it")
		}
	}
	if nodes != nil && !usesNodes {
		c.problem(nodesKey, nodes.at, "no broker group uses nodes", "they are the members of every broker group that lists no peers")
	}
	if defaults != nil && len(groups) == 0 {
		c.problem(defaultsKey, defaults.at, "the file has defaults, but no broker group", "add a broker group, or remove the defaults")
	}
}

// inherit copies into an object the values that only from has. Problems and origins then point to their lines.
func (c *checker) inherit(to, from *tree, toKey, fromKey string) {
	if _, ok := c.places[toKey]; !ok {
		c.places[toKey] = c.places[fromKey]
	}
	for _, m := range from.members {
		key, source := toKey+"."+m.name, fromKey+"."+m.name
		if to.find(m.name) == nil {
			to.members = append(to.members, member{
				name: m.name,
				at:   m.at,
				tree: &tree{kind: m.tree.kind, value: m.tree.value, at: m.tree.at},
			})
			c.places[key], c.literals[key] = c.places[source], c.literals[source]
		}
		c.inherit(to.find(m.name).tree, m.tree, key, source)
	}
}

// peers returns the nodes as the peers of the broker group with the given key. offset may be nil.
func (c *checker) peers(nodes *tree, key string, offset *member) *tree {
	peers := &tree{kind: list}
	for _, node := range nodes.items {
		peer, id := &tree{kind: object}, node.find("id").tree.value
		c.inherit(peer, node, fmt.Sprint(key, ".peer.", id), fmt.Sprint(nodesKey, ".", id))
		peers.items = append(peers.items, peer)
		if offset == nil {
			continue
		}
		for _, name := range []string{"raft", "client", "client_listen", "client_views"} {
			if m := peer.find(name); m != nil {
				m.tree.value = c.raisePorts(m.tree.value, key, offset.tree)
			}
		}
	}
	return peers
}

// raisePorts adds an offset to the port of an address, or to those of a Table.
func (c *checker) raisePorts(value any, key string, offset *tree) any {
	if table, ok := value.(Table); ok {
		raised := map[string]string{}
		for network, address := range table.All() {
			raised[network] = c.raisePorts(address, key, offset).(string)
		}
		return TableOf(raised)
	}
	host, port, err := SplitAddress(value.(string))
	if err != nil { // an optional address is empty
		return value
	}
	if port += int(reflect.ValueOf(offset.value).Int()); port > portMax && !c.hasProblem(key) {
		c.problem(key, offset.at, fmt.Sprintf("port_offset raises the port of %s to %d", value, port), fmt.Sprint("the highest port is ", portMax))
	}
	return JoinAddress(host, port)
}

// WriteCompact prints c in the compact form, with its secrets. The first broker group supplies the nodes and the
// defaults. The others must differ from it only in their names and in a port offset.
func WriteCompact(c Config, format string) []byte {
	w := writer{how: Writing{Format: format, OnlyChanged: true, Reveal: true}}
	s, first := schemaOf(reflect.TypeOf(c)), c.Brokers[0]
	group := s.find("broker").block
	w.nodes(first.Peers, group.find("peer").block)
	if format == "yaml" {
		w.line(0, "broker:")
	}
	_, base, _ := SplitAddress(first.Peers[0].Raft)
	for _, g := range c.Brokers {
		_, port, _ := SplitAddress(g.Peers[0].Raft)
		if format == "yaml" {
			w.line(1, fmt.Sprintf("- { name: %s, %s: %d }", yamlLabel(g.Name), portOffsetKey, port-base))
		} else {
			w.line(0, fmt.Sprintf("broker %q { %s = %d }", g.Name, portOffsetKey, port-base))
		}
	}
	w.open(field{name: defaultsKey}, "", 0)
	w.block(reflect.ValueOf(first), reflect.ValueOf(DefaultBroker()), group.settings(), "", 1)
	w.close(0)
	w.block(reflect.ValueOf(c), reflect.ValueOf(Default()), s.settings(), "", 0)
	return w.out.Bytes()
}

// nodes prints one line for each peer.
func (w *writer) nodes(peers []Peer, s *schema) {
	head, item, is, tail := nodesKey+" = [", "{ %s },", " = ", "]\n"
	if w.how.Format == "yaml" {
		head, item, is, tail = nodesKey+":", "- { %s }", ": ", ""
	}
	w.line(0, head)
	for _, p := range peers {
		var values []string
		for _, f := range s.fields {
			if v := reflect.ValueOf(p).Field(f.index); !v.IsZero() {
				values = append(values, f.name+is+w.literal(f, v.Interface()))
			}
		}
		w.line(1, fmt.Sprintf(item, strings.Join(values, ", ")))
	}
	w.out.WriteString(tail)
}
