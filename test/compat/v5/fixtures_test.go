package v5

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fixtures are the directories below examples/ with a test that starts its own broker. Each command line runs in that
// directory, and must print passed.
var fixtures = []struct {
	name, passed string
	command      func(t *testing.T, home string) []string
}{
	{"go-test", "--- PASS: TestOrderIsDelivered", func(*testing.T, string) []string {
		return []string{"go", "test", "-count=1", "-vet=off", "-v", "."}
	}},
	{"junit", "Tests run: 1, Failures: 0, Errors: 0, Skipped: 0", func(t *testing.T, home string) []string {
		// The first connection loads many classes, which can take longer than the client's 3 s on a busy machine.
		const options = "-Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dcom.rocketmq.remoting.client.connect.timeout=30000"
		return []string{"mvn", "-B", "-Dtarget=" + buildFixture(t, "junit"), "-DargLine=" + options + " -Duser.home=" + home, "test"}
	}},
	{"pytest", "1 passed", func(t *testing.T, home string) []string {
		return []string{"env", "HOME=" + home, "PYTHONPATH=" + filepath.Join(buildFixture(t, "pytest"), "lib"), "python3",
			"-B", "-m", "pytest", "-p", "no:cacheprovider"}
	}},
}

// buildFixture fetches what an example needs, and returns the directory of the result.
func buildFixture(t *testing.T, name string) string {
	t.Helper()
	build(t, name)
	target, err := filepath.Abs(filepath.Join("target", name))
	if err != nil {
		t.Fatal(err)
	}
	return target
}

func TestExamplesOfFixtures(t *testing.T) {
	t.Parallel()
	for _, f := range fixtures {
		t.Run(f.name, func(t *testing.T) {
			args, data := f.command(t, t.TempDir()), t.TempDir()
			command := exec.CommandContext(t.Context(), args[0], args[1:]...)
			command.Dir = filepath.Join(examplesDir, f.name)
			command.Env = append(os.Environ(), "RAFTMQ="+cluster.binary, "RAFTMQ_DATA_DIR="+data)
			if out, err := command.CombinedOutput(); err != nil || !strings.Contains(string(out), f.passed) {
				t.Errorf("%q must print %q; it ended with %v after:\n%s", args, f.passed, err, out)
			}
			if left, err := os.ReadDir(data); err != nil || len(left) > 0 {
				t.Errorf("left on disk: %v, %v", left, err)
			}
		})
	}
}

// TestExamplesBehindMappedPorts follows RaftmqContainer.java of examples/junit, with TCP forwarders in the place of a
// container's port mappings.
func TestExamplesBehindMappedPorts(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"go", "go-grpc"} {
		t.Run(name, func(t *testing.T) {
			out := t.TempDir()
			producer, consumer := compileGo(t, filepath.Join(examplesDir, name), out)
			file, port := filepath.Join(out, "advertised-address"), cluster.ports+mappedOffset
			server := exec.Command(cluster.binary, "server", "--free-ports", "--port", fmt.Sprint(port), "--advertise", "@"+file, "--ephemeral", "-o", "json")
			server.Env, server.Stderr = append(os.Environ(), "RAFTMQ_SERVER_TOPICS=orders"), os.Stderr
			stdout, err := server.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			serve(t, server)
			broker := mapPort(t, loopback(port))
			if err := os.WriteFile(file, []byte(broker+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			var ready struct{ Namesrv, Broker, GRPC string }
			if err := json.NewDecoder(stdout).Decode(&ready); err != nil || ready.Broker != broker {
				t.Fatalf("ready line %+v, %v; want the broker at %s", ready, err, broker)
			}
			env := append(os.Environ(), "NAMESRV_ADDR="+mapPort(t, ready.Namesrv), "ROCKETMQ_ENDPOINT="+mapPort(t, ready.GRPC), "HOME="+out)
			eventually(t, func() error { return runUntil(t, env, producer, "sent ", false) })
			eventually(t, func() error { return runUntil(t, env, consumer, "received order 1017\n", true) })
		})
	}
}

// mapPort forwards a free loopback port to target until the test ends, and returns its address.
func mapPort(t *testing.T, target string) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	go func() {
		for {
			outside, err := ln.Accept()
			if err != nil {
				return
			}
			inside, err := net.Dial("tcp", target)
			if err != nil {
				outside.Close()
				continue
			}
			go pass(inside, outside)
			go pass(outside, inside)
		}
	}()
	return ln.Addr().String()
}
