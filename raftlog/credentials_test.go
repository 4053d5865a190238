package raftlog

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// One member misses steps of the replacement of a secret. Its connections stay open, but a pair that could not connect
// again shows within seconds, even if only the side that has not changed would be refused.
func TestChangedSecretsAreTriedAtOnce(t *testing.T) {
	var secrets sync.Map // by node
	tune := func(o *Options) {
		name := o.Name
		o.Secrets = func() [][]byte {
			words, _ := secrets.LoadOrStore(name, "old")
			return bytes.Fields([]byte(words.(string)))
		}
	}
	bubbleOf(t, tune, func(t *testing.T, c *testCluster) {
		c.pass(5 * time.Second)
		odd := c.followers()[0].name
		for _, step := range []struct{ others, odd, failing string }{
			{"old new", "old", ""},
			{"new old", "old", "to to"},
			{"new", "old", "to to"}, // a refused member cannot ask for the other direction
			{"new old", "old new", ""},
			{"new", "old new", "from from"},
			{"new", "new", ""},
		} {
			for name := range c.nodes {
				secrets.Store(name, step.others)
			}
			secrets.Store(odd, step.odd)
			c.pass(3 * time.Second)
			var failing []string
			for name, n := range c.nodes {
				for _, m := range n.node.Status().Members {
					switch {
					case m.CredentialsError == "":
					case name == odd:
						failing = append(failing, "from")
					default:
						failing = append(failing, "to")
					}
				}
			}
			slices.Sort(failing)
			if strings.Join(failing, " ") != step.failing {
				t.Errorf("%+v: connections fail %v the odd member", step, failing)
			}
		}
	})
}
