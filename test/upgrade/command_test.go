//go:build linux

package upgrade

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// TestOneCommandUpgradesAGroup has raftmq upgrade put the present program in the place of the released one, is stopped
// in the middle when it does that again, and goes on when it is given once more. No request fails.
func TestOneCommandUpgradesAGroup(t *testing.T) {
	from(t, recent, func(t *testing.T, old *release) {
		g := start(t, old, "64MiB")
		g.upgrade()
		g.awaitPresentLevel()
		g.goesOn()
		g.stopUpgrade()
		g.upgrade("--all") // from now on the members know what a drain is
		g.goesOn()
		g.finish()
	})
}

// upgrade runs the command, which must restart every member.
func (g *group) upgrade(args ...string) {
	g.t.Helper()
	out, err := run("", append([]string{present, "upgrade", "--dir", g.Dir, "--binary", present, "-o", "json"}, args...)...)
	var steps []struct{ Node, After string }
	if err == nil {
		err = json.Unmarshal(out, &steps)
	}
	if err != nil {
		g.t.Fatal(err)
	}
	for _, s := range steps {
		if s.After == "" {
			g.t.Errorf("%s was not restarted: %s", s.Node, out)
		}
	}
	if len(steps) != len(g.Members) {
		g.t.Errorf("restarted %d members of %d: %s", len(steps), len(g.Members), out)
	}
}

// stopUpgrade interrupts the command when it restarts the first member.
func (g *group) stopUpgrade() {
	g.t.Helper()
	upgrade := harness.Start(g.t, harness.Command(g.t, "upgrade", "--dir", g.Dir, "--binary", present, "--all"))
	upgrade.AwaitOutput(": restarting\n")
	if upgrade.Stop(os.Interrupt) == nil {
		g.t.Error("an upgrade that was interrupted says that it is done")
	}
}
