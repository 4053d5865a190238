package compat

import (
	"bufio"
	"flag"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var lightWith = flag.String("light", "", "the version of the Java client with which TestJavaOnLightQueues runs")

// TestJavaOnLightQueues runs LightRun.java on two broker groups with authorization on, and kills a leader halfway.
func TestJavaOnLightQueues(t *testing.T) {
	if *lightWith == "" {
		t.Skip("needs -light VERSION")
	}
	requireClient(t, "java-"+*lightWith)
	reserveJVMs(t, 1)
	c := newOwnCluster(t, clusterOptions{sharedGroups: 1, credentials: true})
	parent, popGroup := c.newTopic(t, 2), unique(t, "g")
	queue := "%LMQ%" + parent
	for _, line := range []string{
		"acl allow publisher pub Topic:%LMQ%Test*",
		"acl allow subscriber sub Topic:%LMQ%Test*",
		"group create " + popGroup,
		"mqadmin setConsumeMode -c DefaultCluster -m POP -t " + queue + " -g " + popGroup,
	} {
		eventually(t, settle, func() error {
			_, err := c.run(t.Context(), strings.Fields(line)...)
			return err
		})
	}

	command := exec.CommandContext(t.Context(), compatJava, *lightWith, c.namesrvList(), "light", parent, queue, popGroup)
	command.Env, command.Stderr = c.environment(), os.Stderr
	in, _ := command.StdinPipe() // these fail only after Start
	out, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if lines.Text() == "kill" {
			c.kill(c.node(0))
			io.WriteString(in, "\n")
		}
	}
	if err := command.Wait(); err != nil {
		t.Fatal(err)
	}
}
