package compat

import (
	"bufio"
	"bytes"
	"io"
	"os"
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

func startApplication(t *testing.T, client string) *application {
	t.Helper()
	a := &application{client: client, moments: make(chan struct{}, 4), ended: make(chan struct{})}
	command := exec.CommandContext(t.Context(), "../../scripts/compat-java.sh", client, os.Getenv("NAMESRV_ADDR"), "failover")
	command.Stderr = &a.stderr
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
		case <-time.After(5 * time.Minute):
			t.Fatalf("%s does not go on", a.client)
		}
	}
}

func goOn(t *testing.T, applications []*application) {
	t.Helper()
	for _, a := range applications {
		if _, err := io.WriteString(a.in, "\n"); err != nil {
			t.Fatalf("%s: %v", a.client, err)
		}
	}
}

// TestApplicationsWhileLeadersDie has the Java clients that COMPAT_JAVA names, such as "4.9.8 5.5.0 spring-2.3.6", use side by side what a broker
// does for them, while two leaders die at bad moments.
func TestApplicationsWhileLeadersDie(t *testing.T) {
	clients := strings.Fields(os.Getenv("COMPAT_JAVA"))
	if len(clients) == 0 {
		t.Skip("COMPAT_JAVA names no Java clients")
	}
	cluster := newOwnCluster(t, "  transaction {\n    check_after = \"1s\"\n    check_interval = \"2s\"\n  }")
	var applications []*application
	for _, client := range clients {
		applications = append(applications, startApplication(t, client))
	}
	for range 2 {
		arrive(t, applications) // everybody is ready
		leader := cluster.node(0)
		goOn(t, applications)
		arrive(t, applications) // now
		cluster.kill(leader)
		goOn(t, applications)
		cluster.start(leader)
	}
	for _, a := range applications {
		<-a.ended
		t.Logf("%s\n%s", a.client, a.results.String())
		if a.err != nil {
			t.Errorf("%s: %v\n%s", a.client, a.err, a.stderr.String())
		}
	}
}
