package simcluster

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestAnEndlessWaitEndsWithItsStack(t *testing.T) {
	if os.Getenv("HANG") != "" {
		Run(t, Options{Layout: Shared(1, 1), Deadline: time.Minute}, waitForEver)
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
	child.Env = append(os.Environ(), "HANG=1")
	out, err := child.CombinedOutput()
	for _, want := range []string{t.Name() + " has not ended after 1m0s of virtual time", "simcluster.waitForEver"} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("the test ended with %v, and without %q:\n%s", err, want, out)
		}
	}
}

func waitForEver(c *Cluster) { <-c.Ctx.Done() }
