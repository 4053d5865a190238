package compat

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// jvmsMax limits the Java programs that run at a time. A test that needs more runs alone.
const jvmsMax = 6

var (
	jvmSlots = make(chan struct{}, jvmsMax)
	// reserving is held while a test collects its slots, so that two tests cannot each hold a part of what they need.
	reserving sync.Mutex
)

// reserveJVMs waits until the test may run n Java programs. To avoid a deadlock, a test calls it before newOwnCluster.
func reserveJVMs(t *testing.T, n int) {
	reserving.Lock()
	defer reserving.Unlock()
	for range min(n, jvmsMax) {
		jvmSlots <- struct{}{}
		t.Cleanup(func() { <-jvmSlots })
	}
}

// clientBuilds maps a client's name to a function that builds the client once.
var clientBuilds sync.Map

// requireClient builds a client, named as for scripts/compat-pair.sh. If its tools or dependencies are not available,
// the test is skipped, or fails when REQUIRE is set.
func requireClient(t *testing.T, name string) {
	t.Helper()
	name = strings.Replace(name, "java-spring-", "spring-", 1)
	build, _ := clientBuilds.LoadOrStore(name, sync.OnceValues(exec.Command(compatPair, name, "build").CombinedOutput))
	out, err := build.(func() ([]byte, error))()
	const unavailable = 3 // the script's exit code
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == unavailable && os.Getenv("REQUIRE") == "" {
		t.Skipf("cannot build %s", out)
	}
	if err != nil {
		t.Fatalf("build %s: %v\n%s", name, err, out)
	}
}

// javaClients returns the clients that COMPAT_JAVA names, such as "4.9.8 5.5.1 spring-2.3.6", and skips the test if
// there are none.
func javaClients(t *testing.T) []string {
	t.Helper()
	clients := strings.Fields(os.Getenv("COMPAT_JAVA"))
	if len(clients) == 0 {
		t.Skip("COMPAT_JAVA names no Java clients")
	}
	return clients
}

// javaVersions is javaClients without the Spring starters, whose cases run in TestApplicationsWhileLeadersDie only.
func javaVersions(t *testing.T) []string {
	t.Helper()
	versions := slices.DeleteFunc(javaClients(t), func(client string) bool { return strings.HasPrefix(client, "spring-") })
	if len(versions) == 0 {
		t.Skip("COMPAT_JAVA names no version of the Java client")
	}
	return versions
}

// TestJavaCases runs the cases of java/ with each version of the Java client. COMPAT_CASES selects cases by name.
func TestJavaCases(t *testing.T) {
	t.Parallel()
	for _, version := range javaVersions(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			requireClient(t, "java-"+version)
			reserveJVMs(t, 1)
			shared.runJavaCases(t, version, strings.Fields(os.Getenv("COMPAT_CASES"))...)
		})
	}
}

// runJavaCases runs the named cases, or all, and reports each failed case as an error.
func (c *cluster) runJavaCases(t *testing.T, version string, cases ...string) {
	t.Helper()
	var stderr bytes.Buffer
	command := exec.CommandContext(t.Context(), compatJava, append([]string{version, c.namesrvList()}, cases...)...)
	command.Env, command.Stderr = c.javaEnvironment(t), &stderr
	out, err := command.Output()
	reportJavaCases(t, version, string(out))
	if err != nil {
		t.Errorf("%s: %v\n%s", version, err, &stderr)
	}
}

// reportJavaCases reads the result lines that Runner.java prints, and reports each case as a subtest.
func reportJavaCases(t *testing.T, client, output string) {
	t.Helper()
	for line := range strings.Lines(output) {
		var result struct {
			Name, Detail string
			OK           bool
			Millis       int64
		}
		if err := json.Unmarshal([]byte(line), &result); err != nil {
			t.Logf("%s: %s", client, line)
			continue
		}
		t.Run(client+" "+result.Name, func(t *testing.T) {
			took := time.Duration(result.Millis) * time.Millisecond
			if !result.OK {
				t.Fatalf("failed after %v: %s", took, result.Detail)
			}
			t.Logf("passed in %v", took)
		})
	}
}
