package console

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"
)

const (
	// patience is how long anything may take on a busy machine. Only a failing test waits for so long.
	patience = 2 * time.Minute
	// parallel replaces the default of -parallel, the number of cores: the tests mostly wait for pages to refresh.
	parallel = "4"

	// The suite uses 500 ports from PORT_BASE on. The first 400 are divided among the three-node groups.
	defaultPortBase = 28000
	groupPorts      = 20
	twoGroupsOffset = 400
)

var (
	work      string // temporary directory of the run
	freePorts = make(chan int, twoGroupsOffset/groupPorts)
)

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", parallel); err != nil { // m.Run parses the command line, which overrides this
		panic(err)
	}
	var err error
	if work, err = os.MkdirTemp("", "console"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(work)
	defer func() { closeBrowser() }()
	for i := range cap(freePorts) {
		freePorts <- portBase() + i*groupPorts
	}
	m.Run()
}

// program returns the path of the program under test: TEST_BINARY, or one that is built on the first call.
var program = sync.OnceValues(func() (string, error) {
	if binary := os.Getenv("TEST_BINARY"); binary != "" {
		return filepath.Abs(binary)
	}
	binary := filepath.Join(work, "raftmq")
	build := exec.Command("go", "build", "-trimpath", "-o", binary, "./cmd/raftmq")
	build.Dir, build.Env = filepath.Join("..", ".."), append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w: %s", err, out)
	}
	return binary, nil
})

func portBase() int {
	if n, err := strconv.Atoi(os.Getenv("PORT_BASE")); err == nil {
		return n
	}
	return defaultPortBase
}

// reservePorts returns the first of groupPorts ports that belong to the test until it ends.
func reservePorts(t *testing.T) int {
	base := <-freePorts
	t.Cleanup(func() { freePorts <- base })
	return base
}

// missing skips a test that lacks a tool, or fails it if REQUIRE is set.
func missing(t *testing.T, why error) {
	t.Helper()
	if os.Getenv("REQUIRE") != "" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// eventually repeats an attempt until it succeeds, and fails the test with the last error after patience.
func eventually(t *testing.T, attempt func() error) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(patience); ; <-tick.C {
		err := attempt()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
