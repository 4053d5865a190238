package defaults

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

const (
	scripts = "../../scripts/"
	// isolated is set in the environment of the process that has a network of its own.
	isolated = "DEFAULTS_ISOLATED"
	// setUpNetwork adds an interface from which clients derive their ids, makes room for a routing rule ahead of the
	// one for local addresses, and runs its arguments.
	setUpNetwork = `ip link set lo up && ip link add lan type veth peer name peer && ip link set peer up &&
		ip addr add 10.0.0.1/24 dev lan && ip link set lan up && ip rule add pref 2 lookup local && ip rule del pref 0 && exec "$@"`
)

// runIsolated builds the programs, which may need downloads, and repeats the test in a network namespace.
func runIsolated(t *testing.T, rows []*row) {
	run := func(name string, args ...string) {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
		if err := cmd.Run(); err != nil {
			t.Fatalf("%v: %v", cmd, err)
		}
	}
	program, err := harness.Build(t.TempDir())
	harness.Must(t, err)
	t.Setenv("TEST_BINARY", program)
	run(scripts+"compat-java.sh", *javaVersion, "build")
	for _, r := range rows {
		if r.grpc != "" {
			run(scripts+"compat-v5.sh", strings.ToLower(r.grpc), "build")
		}
	}
	t.Setenv(isolated, "1")
	run("unshare", "-rn", "sh", "-c", setUpNetwork, "-", os.Args[0], "-test.v", "-test.run", t.Name(),
		"-java", *javaVersion, "-rows", *onlyRows, "-instances", strconv.Itoa(*manyInstances))
}
