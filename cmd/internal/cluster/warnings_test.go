package cluster

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/health"
)

func TestStatusBeginsWithTheWarningsOfAHealthyCluster(t *testing.T) {
	clock := health.WrongClock.Find("node", "n1", "group", "a, b")
	behind := health.ConsumerBehind.Find("consumer", "billing", "group", "b", "lag", "7", "seconds", "1200")
	unseen := health.GroupUnreachable.Find("group", "c")
	tests := map[string]struct {
		findings    []health.Finding
		group       string
		first, last string
		lines       int
	}{
		"none":                    {},
		"an unseen broker group":  {findings: []health.Finding{unseen}},
		"a wrong clock":           {findings: []health.Finding{clock}, first: "The clock of n1", last: "→ Synchronize", lines: 2},
		"a stuck consumer":        {findings: []health.Finding{behind}, first: "billing is", last: "→ Run raftmq group lag billing", lines: 2},
		"only one broker group's": {findings: []health.Finding{clock, behind}, group: "a", first: "The clock of n1", last: "→ Synchronize", lines: 2},
		"many": {
			findings: []health.Finding{behind, behind, behind, behind, clock},
			first:    "The clock of n1",
			last:     "raftmq doctor lists 2 more.",
			lines:    7,
		},
	}
	for name, test := range tests {
		text := describeWarnings(health.NewReport(test.findings).Findings, test.group)
		lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
		if len(lines) != test.lines || (test.lines > 0 && (!strings.HasPrefix(lines[0], test.first) || !strings.HasPrefix(lines[len(lines)-1], test.last))) {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
