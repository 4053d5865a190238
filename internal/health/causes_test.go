package health

import (
	"slices"
	"strings"
	"testing"
)

func TestOneCauseIsOneProblem(t *testing.T) {
	// cluster returns three broker groups on n0 to n2, after change has altered each.
	cluster := func(change func(*Group)) (groups []Group) {
		for _, name := range []string{"a", "b", "c"} {
			g := Group{Name: name, Expected: 3}
			for _, node := range []string{"n0", "n1", "n2"} {
				g.Members = append(g.Members, Member{Node: node, Serving: true, NameServers: map[string]string{"ns:9876": "ok"}})
				g.Peers = append(g.Peers, Peer{Node: node, Voter: true})
			}
			g.Leader = &g.Members[0]
			change(&g)
			groups = append(groups, g)
		}
		return groups
	}
	twoDown := func(g *Group) { g.Leader, g.Members, g.Peers[1].Down, g.Peers[2].Down = nil, g.Members[:1], true, true }

	for name, c := range map[string]struct {
		change func(*Group)
		want   []string // the beginning of each problem
	}{
		"healthy":  {func(*Group) {}, nil},
		"one down": {func(g *Group) { g.Members, g.Peers[2].Down = g.Members[:2], true }, []string{"n2 is down"}},
		"two down": {twoDown, []string{"n1 and n2 are down, so nothing can be sent to a, b and c. Start n1 and n2"}},
		"two down and a full disk": {
			func(g *Group) { twoDown(g); g.Members[0].DiskFull = "full" },
			[]string{"n1 and n2 are down", "The disk of n0 is full"},
		},
		"an election elsewhere": {
			func(g *Group) {
				g.Leader = nil
				if g.Name == "a" {
					twoDown(g)
				}
			},
			[]string{"n1 and n2 are down, so nothing can be sent to a.", "b has no leader", "c has no leader"},
		},
		"another secret": {
			func(g *Group) {
				g.Peers[2].CutOff, g.Members[2].CredentialErrors = true, map[string]string{"n0": "refused", "n1": "refused"}
			},
			[]string{"The secrets or the certificates of n2 "},
		},
		"full disks": {
			func(g *Group) { g.Members[0].DiskFull, g.Members[2].DiskFull = "full", "full" },
			[]string{"The disk space of n0 and n2 has run out"},
		},
		"no cluster init": {
			func(g *Group) { g.Leader, g.Peers, g.AwaitsInit = nil, nil, g.Name == "a" },
			[]string{"The cluster has not been initialized"},
		},
		"no NameServer": {
			func(g *Group) { g.Leader.NameServers["ns:9876"] = "connection refused" },
			[]string{"No NameServer has registered a, b and c"},
		},
	} {
		report := NewReport(Merge(CheckNodes(cluster(c.change))))
		lines := report.Problems()
		problems := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.HasPrefix(line, "- ") })
		if !slices.EqualFunc(problems, c.want, strings.HasPrefix) {
			t.Errorf("%s: the problems are %q, want %q", name, problems, c.want)
		}
		for _, f := range report.Failures() {
			if !strings.Contains(strings.Join(lines, "\n"), f.Summary) {
				t.Errorf("%s: %q is not shown", name, f.Summary)
			}
		}
		if first, _, _ := strings.Cut(report.Headline(), "\n"); (first == "") != (len(lines) == 0) || (first != "" && !strings.HasPrefix(lines[0], first)) {
			t.Errorf("%s: the headline is %q", name, first)
		}
	}
}

func TestAnExpiredCertificateIsNamed(t *testing.T) {
	denied := AdminDenied.Find("address", "10.0.0.11:8082").Failing().WithExpiredCertificate("n1")
	differ := func(node string) Finding {
		return CredentialsDiffer.Find("node", node, "nodes", "n0", "group", "a").Failing()
	}
	for name, c := range map[string]struct {
		findings  []Finding
		explained int
	}{
		"only the admin port has failed": {[]Finding{denied}, 1},
		"the peers have failed too":      {[]Finding{differ("n1"), denied}, 2},
		"another node has other secrets": {[]Finding{differ("n2"), denied}, 1},
	} {
		report := NewReport(c.findings)
		if !strings.HasPrefix(report.Headline(), "The TLS certificate of n1 has expired") || len(report.Causes[0].Explains) != c.explained {
			t.Errorf("%s: the causes are %+v", name, report.Causes)
		}
	}
}

func TestAWarningsCauseDoesNotHideAnOutage(t *testing.T) {
	expired := AdminDenied.Find("address", "10.0.0.11:8082").Failing().WithExpiredCertificate("n1")
	full := func(node string) Finding { return DiskFull.Find("node", node, "group", "a") }
	for want, findings := range map[string][]Finding{
		"The disk of n0 is full":      {expired, full("n0")},
		"The disk space of n0 and n2": {expired, full("n0"), full("n2")},
	} {
		if got := NewReport(findings).Headline(); !strings.HasPrefix(got, want) {
			t.Errorf("the headline is %q, want %q", got, want)
		}
	}
}
