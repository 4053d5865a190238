package compat

import (
	"bufio"
	"flag"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var deploymentWith = flag.String("deployment", "", "the version of the Java client with which TestSkipsOfADeploymentAreCounted runs")

// TestSkipsOfADeploymentAreCounted runs DeploymentRun.java on three broker groups with authorization on.
func TestSkipsOfADeploymentAreCounted(t *testing.T) {
	if *deploymentWith == "" {
		t.Skip("needs -deployment VERSION")
	}
	requireClient(t, "java-"+*deploymentWith)
	reserveJVMs(t, 1)
	c := newOwnCluster(t, clusterOptions{sharedGroups: 2, credentials: true})
	topic, group := c.newTopic(t, 2), unique(t, "g")
	raftmq := func(args ...string) string {
		out, err := c.run(t.Context(), args...)
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("raftmq %s\n%s", strings.Join(args, " "), out)
		return out
	}
	counted := func() (n int) {
		if found := regexp.MustCompile(`(\d+) messages of topic \S+ were skipped`).FindStringSubmatch(raftmq("group", "describe", group)); found != nil {
			n, _ = strconv.Atoi(found[1])
		}
		return n
	}

	command := exec.CommandContext(t.Context(), compatJava, *deploymentWith, c.namesrvList(), "deployment", topic, group, "6")
	command.Env, command.Stderr = c.environment(), os.Stderr
	in, _ := command.StdinPipe() // these fail only after Start
	out, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		switch request, number, _ := strings.Cut(lines.Text(), " "); request {
		case "kill":
			c.kill(c.node(0))
		case "missed": // a skipped message still arrives if its queue changes hands before the commit
			missed, _ := strconv.Atoi(number)
			n := counted()
			t.Logf("%d messages were missed, and %d counted", missed, n)
			if missed == 0 || n < missed {
				t.Fail()
			}
		case "replay":
			raftmq("group", "reset", group, "--to", "skipped")
		default:
			continue
		}
		io.WriteString(in, "\n")
	}
	if err := command.Wait(); err != nil {
		t.Fatal(err)
	}
	if n := counted(); n != 0 {
		t.Errorf("%d skips are left after the replay", n)
	}
}
