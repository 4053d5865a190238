package server

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/test/harness"
)

type readyLine struct{ Namesrv, Broker, GRPC, Admin, Data string }

// startServer runs raftmq server on free ports in this process. stop ends it and checks that it printed nothing after
// the ready line.
func startServer(t *testing.T, environ []string, args ...string) (ready readyLine, stop func()) {
	t.Helper()
	output, stdout := io.Pipe()
	env := command.Environment{Args: append([]string{"raftmq", "server", "--free-ports", "-o", "json"}, args...),
		Environ: environ, Stdout: stdout, Stderr: t.Output()}
	root := &cobra.Command{Use: "raftmq"}
	root.AddCommand(New(env))
	ctx, cancel := context.WithCancel(t.Context())
	go func() { stdout.CloseWithError(command.Execute(ctx, root, env)) }()
	lines := bufio.NewReader(output)
	stop = sync.OnceFunc(func() {
		cancel()
		if rest, err := io.ReadAll(lines); err != nil || len(rest) > 0 {
			t.Errorf("the server printed %q and ended with %v", rest, err)
		}
	})
	t.Cleanup(stop)
	line, err := lines.ReadBytes('\n')
	if err := errors.Join(err, json.Unmarshal(line, &ready)); err != nil {
		t.Fatalf("ready line %q: %v", line, err)
	}
	return ready, stop
}

func connect(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	o.Timeout = time.Minute
	c, err := client.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func wantQueues(t *testing.T, c *client.Client, topic string, queues int32) {
	t.Helper()
	if route, err := c.Route(t.Context(), topic); err != nil || route.Brokers[0].WriteQueues != queues {
		t.Errorf("route of %s: %+v, %v; want %d queues", topic, route, err, queues)
	}
}

func TestEphemeralServerOnFreePorts(t *testing.T) {
	parent := harness.DataDir(t)
	environ := []string{"RAFTMQ_DATA_DIR=" + parent, topicsVariable + "=overridden", groupsVariable + "=billing, audit"}
	ready, stop := startServer(t, environ, "--ephemeral", "--topic", "orders,refunds:2:FIFO")
	c := connect(t, client.Options{NameServers: []string{ready.Namesrv}})
	wantQueues(t, c, "orders", 8)
	wantQueues(t, c, "refunds", 2)
	if topic, err := c.Admin().TopicAt(t.Context(), ready.Broker, "refunds"); err != nil || topic == nil || topic.Attributes["message.type"] != "FIFO" {
		t.Errorf("topic refunds: %+v, %v", topic, err)
	}
	if topic, err := c.Admin().TopicAt(t.Context(), ready.Broker, "overridden"); err != nil || topic != nil {
		t.Errorf("--topic does not override the environment: %+v, %v", topic, err)
	}
	for _, group := range []string{"billing", "audit"} {
		if _, err := c.Admin().Group(t.Context(), group); err != nil {
			t.Error(err)
		}
	}
	for _, address := range []string{ready.GRPC, ready.Admin} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
	}
	if filepath.Dir(ready.Data) != parent {
		t.Errorf("the data is in %s, want a directory in %s", ready.Data, parent)
	}
	c.Close()
	stop()
	if left, err := os.ReadDir(parent); err != nil || len(left) > 0 {
		t.Errorf("left on disk: %v, %v", left, err)
	}
}

func TestExistingTopicsAreNotChanged(t *testing.T) {
	data := harness.DataDir(t)
	_, stop := startServer(t, nil, "--data", data, "--topic", "orders:4")
	stop()
	ready, _ := startServer(t, nil, "--data", data, "--topic", "orders:2")
	wantQueues(t, connect(t, client.Options{NameServers: []string{ready.Namesrv}}), "orders", 4)
}

// The advertised port is one that the test holds and never serves, as a mapped port is unreachable from inside a
// container.
func TestAdvertisedAddressIsReadFromAFile(t *testing.T) {
	mapped, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer mapped.Close()
	file := filepath.Join(t.TempDir(), "address")
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(file, fmt.Appendln(nil, mapped.Addr()), 0o600) }()
	ready, _ := startServer(t, nil, "--ephemeral", "--data", harness.DataDir(t), "--advertise", "@"+file, "--topic", "orders", "--group", "billing")
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	route, err := connect(t, client.Options{NameServers: []string{ready.Namesrv}}).Route(t.Context(), "orders")
	if want := mapped.Addr().String(); err != nil || route.Brokers[0].Addrs[0] != want || ready.Broker != want {
		t.Errorf("ready line %+v, route %+v, %v; want the broker at %s", ready, route, err, want)
	}
}

func TestBadFixtureOptionsAreUsageErrors(t *testing.T) {
	for _, tt := range []struct{ env, flag, want string }{
		{"", "--topic=a b", `--topic "a b"`},
		{"", "--when-full=keep", "use refuse or delete"},
		{"", "--topic=orders:0", "number of queues"},
		{"", "--topic=orders:4:SORTED", "message type"},
		{"", "--group=a/b", `--group "a/b"`},
		{"", "--advertise=localhost", "HOST:PORT"},
		{"", "--advertise=@", "HOST:PORT"},
		{"", "--output=xml", "xml"},
		{topicsVariable + "=orders:many", "--ephemeral", topicsVariable},
	} {
		r := commandtest.Family(New).Run(t, []string{tt.env}, "server", "--free-ports", "--data", t.TempDir(), tt.flag)
		if r.Code != invocation.ExitCode(command.Usagef("usage")) || !strings.Contains(r.Stderr, tt.want) {
			t.Errorf("%s %s: %+v, want a usage error with %q", tt.env, tt.flag, r, tt.want)
		}
	}
}
