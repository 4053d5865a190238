package founding

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/nodes/nodefile"
)

func TestWhenABrokerGroupIsBootstrapped(t *testing.T) {
	first := identity.Lineage{1}
	has := func(group string, origin identity.Origin) func(*survey, *question) {
		return func(s *survey, _ *question) {
			s.nodes[1].Lineages[group] = first.Successor(origin, time.Now()).String()
		}
	}
	facts := map[string]func(*survey, *question){
		"layout": func(s *survey, _ *question) {
			members := []layout.Member{{Node: "n0"}, {Node: "n1"}}
			s.layout = &layout.Layout{Groups: []layout.Group{{Name: "g0", Members: members}, {Name: "g1", Members: members}}}
		},
		"ran":         func(s *survey, q *question) { s.layout.Group(q.group).Lineage = first.String() },
		"moved":       func(s *survey, q *question) { s.layout.Group(q.group).Members[0].Removed = 1 },
		"removed":     func(s *survey, _ *question) { s.layout.Nodes = []layout.Node{{Name: "n1", State: layout.Removed}} },
		"login":       func(s *survey, _ *question) { s.layout.AccessControl = true },
		"id":          func(s *survey, _ *question) { s.nodes[1].Cluster = "a" },
		"other-id":    func(s *survey, _ *question) { s.nodes[0].Cluster = "b" },
		"following":   func(s *survey, _ *question) { s.nodes[1].Following = true },
		"registered":  func(s *survey, q *question) { s.registered = map[string]string{q.group: "ns"} },
		"reserved":    func(s *survey, _ *question) { s.reserved = map[string]string{"g0": "ns"} },
		"node-login":  func(s *survey, _ *question) { s.nodes[1].AccessControl = true },
		"held":        func(_ *survey, q *question) { q.levelHeld = true },
		"g0-founded":  has("g0", identity.Founded),
		"g0-silent":   func(_ *survey, q *question) { q.catalogSilent = true },
		"peer-silent": func(s *survey, _ *question) { s.silent = []string{"n1"} },
		"rest-silent": func(s *survey, _ *question) { s.silent = []string{"n2"} },
		"forbidden":   func(_ *survey, q *question) { q.bootstrap = false },
		"confirmed":   func(_ *survey, q *question) { q.confirmed = true },
		"g0-emptied":  has("g0", identity.Emptied),
		"g0-restored": has("g0", identity.Restored),
		"g1-restored": has("g1", identity.Restored),
		"g1-founded":  has("g1", identity.Founded),
		"old-release": func(s *survey, _ *question) { s.oldRelease = true },
		"backup":      func(_ *survey, q *question) { q.backup = ErrStandby },
		"g0-listed":   func(s *survey, _ *question) { s.registered = map[string]string{"g0": "ns"} },
	}
	const fresh, emptied = "existed: false", "existed: true"
	for _, tt := range []struct{ group, facts, want string }{
		{"g0", "", fresh},
		{"g0", "g1-founded rest-silent", fresh},
		{"g0", "peer-silent", "has not said"},
		{"g0", "forbidden", "no cluster was found"},
		{"g0", "registered", "NameServer ns"},
		{"g0", "id", "have been in a cluster"},
		{"g0", "id other-id", "belongs to cluster a"},
		{"g0", "g0-restored", "node n1 has data"},
		{"g0", "g1-restored", emptied},
		{"g0", "g1-founded following", emptied},
		{"g0", "layout ran", emptied},
		{"g0", "layout ran login", "requires a login"},
		{"g0", "layout ran login g1-founded", emptied},
		{"g0", "layout ran moved", "on other nodes"},
		{"g0", "reserved", "remembers a cluster"},
		{"g0", "reserved g1-founded", "remembers a cluster"},
		{"g0", "reserved g1-restored", emptied},
		{"g0", "node-login", "have been in a cluster"},
		{"g0", "node-login g1-founded", emptied},
		{"g0", "node-login g1-founded held", "feature_level_max"},
		{"g0", "following g1-founded held", emptied},
		{"g1", "", fresh},
		{"g1", "g0-silent", "waits for the cluster catalog"},
		{"g1", "g0-silent layout", fresh},
		{"g1", "reserved", "remembers a cluster"},
		{"g1", "node-login", "have been in a cluster"},
		{"g1", "id", "have been in a cluster"},
		{"g1", "id g0-founded", fresh},
		{"g1", "layout forbidden", fresh},
		{"g1", "layout ran", "yet to confirm"},
		{"g1", "layout ran confirmed", emptied},
		{"g1", "layout ran g0-emptied", emptied},
		{"g1", "layout ran confirmed forbidden", "set bootstrap = true"},
		{"g1", "g0-restored", "yet to confirm"},
		{"g1", "layout g0-restored confirmed", emptied},
		{"g2", "layout g0-restored forbidden", fresh},
		{"g2", "layout removed", "was removed"},
		{"g0", "backup", ErrStandby.Error()},
		{"g0", "backup reserved forbidden", ErrStandby.Error()},
		{"g0", "backup registered", "NameServer ns"},
		{"g0", "reserved old-release", fresh},
		{"g0", "id old-release", "have been in a cluster"},
		{"g0", "node-login g1-founded held forbidden", "feature_level_max"},
		{"g0", "layout ran forbidden", "set bootstrap = true"},
		{"g1", "reserved g0-listed", fresh},
		{"g1", "id old-release", fresh},
		{"g1", "layout login", "no running node has its users"},
		{"g1", "layout login old-release", fresh},
		{"g1", "layout ran login held confirmed g0-founded", emptied},
		{"g1", "forbidden g0-silent", "no cluster was found"},
		{"g1", "g0-restored g0-silent confirmed", "waits for the cluster catalog"},
	} {
		s := &survey{nodes: []description{{Node: "n0"}, {Node: "n1", Lineages: map[string]string{}}}}
		q := question{group: tt.group, catalog: "g0", members: []string{"n0", "n1"}, bootstrap: true}
		for fact := range strings.FieldsSeq(tt.facts) {
			facts[fact](s, &q)
		}
		got := fmt.Sprint("existed: ", s.hasExisted(q))
		if err := s.obstacle(q); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s with %q: %s; want %s", tt.group, tt.facts, got, tt.want)
		}
	}
}

func TestWhichLayoutANodeTakes(t *testing.T) {
	of := func(cluster identity.ClusterID, version uint64) description {
		return description{Identity: nodefile.Identity{Cluster: cluster}, Layout: &layout.Layout{Cluster: cluster, Version: version}}
	}
	after := func(origin identity.Origin, version uint64) description {
		d := of("a", version)
		d.Layout.Groups = []layout.Group{{Name: "g0", Lineage: identity.Lineage{}.Successor(origin, time.Now()).String()}}
		return d
	}
	for name, nodes := range map[string][]description{ // the third is right
		"the newest":             {{}, of("a", 1), of("a", 3), of("a", 2)},
		"that of its cluster":    {of("b", 1), of("a", 9), of("b", 2), of("a", 9)},
		"of the later catalog":   {{}, after(identity.Founded, 8), after(identity.Recovered, 2), after(identity.Founded, 9)},
		"that of most nodes":     {{}, of("a", 9), of("b", 2), of("b", 1)},
		"of the older, in a tie": {{}, of("b", 9), of("a", 1), of("c", 9)},
	} {
		if got := newestLayout(nodes); got != nodes[2].Layout {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestOnlySignedContactsAreDialled(t *testing.T) {
	secret, c := []byte("secret"), contact{"n0", "g0", "one:1"}
	if got, ok := parseContact("g0", c.sign(secret), secret); !ok || got != c {
		t.Errorf("got %v, %t", got, ok)
	}
	for _, text := range []string{"", c.sign(nil), strings.Replace(c.sign(secret), "one", "two", 1), contact{"n0", "g1", "one:1"}.sign(secret)} {
		if _, ok := parseContact("g0", text, secret); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}
