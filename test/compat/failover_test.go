package compat

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// application is a Java program that says at which moments its cases wait for the leader to die (Moments.java).
type application struct {
	client  string
	in      io.Writer
	moments chan struct{}
	ended   chan struct{}
	err     error
	results strings.Builder
	stderr  bytes.Buffer
}

func (c *cluster) startApplication(t *testing.T, client string) *application {
	t.Helper()
	a := &application{client: client, moments: make(chan struct{}, 4), ended: make(chan struct{})}
	command := exec.CommandContext(t.Context(), compatJava, client, c.namesrvList(), "failover")
	command.Env, command.Stderr = c.javaEnvironment(t), &a.stderr
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if a.in, err = command.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(a.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), `{"moment":`) {
				a.moments <- struct{}{}
			} else {
				a.results.WriteString(lines.Text() + "\n")
			}
		}
		a.err = command.Wait()
	}()
	t.Cleanup(func() { <-a.ended })
	return a
}

// arrive waits until all cases of all applications are there.
func arrive(t *testing.T, applications []*application) {
	t.Helper()
	for _, a := range applications {
		select {
		case <-a.moments:
		case <-a.ended:
			t.Fatalf("%s ended too soon: %v\n%s%s", a.client, a.err, a.results.String(), a.stderr.String())
		case <-time.After(10 * time.Minute): // the first wait includes the start of all JVMs
			t.Fatalf("%s does not go on", a.client)
		}
	}
}

// tell writes a line to the standard input of all applications. An empty line lets them go on.
func tell(applications []*application, line string) {
	for _, a := range applications {
		_, _ = io.WriteString(a.in, line+"\n") // an application that has ended is reported with its results
	}
}

// TestApplicationsWhileLeadersDie has the Java clients that COMPAT_JAVA names, such as "4.9.8 5.5.1 spring-2.3.6", use
// side by side what a broker does for them, while two leaders die at bad moments. Authentication is on, and producers
// and consumers are different users.
func TestApplicationsWhileLeadersDie(t *testing.T) {
	t.Parallel()
	clients := javaClients(t)
	for _, client := range clients {
		requireClient(t, "java-"+client)
	}
	reserveJVMs(t, len(clients))
	options := quickChecks.withCredentials()
	// The cases require that each message is stored once. Without a window, a send that a client retries after a kill may
	// be stored twice.
	options.topic = `    dedup_window = "10m"`
	c := newOwnCluster(t, options)
	var applications []*application
	for _, client := range clients {
		applications = append(applications, c.startApplication(t, client))
	}
	var outages []string
	for range 2 {
		arrive(t, applications) // everybody is ready
		leader := c.node(0)
		tell(applications, "")
		arrive(t, applications) // now
		began := time.Now()
		c.kill(leader)
		dead := time.Now()
		tell(applications, "")
		c.start(leader)
		outages = append(outages, fmt.Sprint(leader.Client, " ", began.UnixMilli(), dead.UnixMilli(), time.Now().UnixMilli()))
	}
	tell(applications, strings.Join(outages, ",")) // see Outage.java
	for _, a := range applications {
		<-a.ended
		reportJavaCases(t, a.client, a.results.String())
		if a.stderr.Len() > 0 {
			t.Logf("%s:\n%s", a.client, a.stderr.String())
		}
		if a.err != nil {
			t.Errorf("%s: %v", a.client, a.err)
		}
	}
}
