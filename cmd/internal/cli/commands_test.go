package cli

import (
	"encoding/json"
	"net"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/test/harness"
)

func TestEveryCommandHasHelpWithAnExample(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Name() == "help" || c.Name() == "completion" {
			return
		}
		if c.Short == "" || c.Example == "" {
			t.Errorf("%s has no description or no example", c.CommandPath())
		}
		for _, line := range strings.Split(c.Example, "\n") {
			if !strings.Contains(line, "raftmq") {
				t.Errorf("%s: example %q does not show the command", c.CommandPath(), line)
			}
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(command.Environment{}))
}

func TestUsageErrors(t *testing.T) {
	tests := []struct {
		name string
		args []string
		want string
	}{
		{"unknown command", []string{"brokr"}, `unknown command "brokr"`},
		{"unknown subcommand", []string{"raft", "list"}, `unknown command "list" for "raftmq raft"`},
		{"nearly a command", []string{"topc", "list"}, "did you mean: raftmq topic\n"},
		{"nearly a subcommand", []string{"topic", "lst"}, "did you mean: raftmq topic list\n"},
		{"unknown flag", []string{"server", "--prt", "1"}, "see: raftmq server --help"},
		{"nearly a flag", []string{"topic", "create", "orders", "--queue", "4"}, "did you mean: --queues\n"},
		{"missing argument", []string{"raft", "add-peer", "n3"}, "missing argument RAFT-ADDRESS\nusage: raftmq raft add-peer NODE RAFT-ADDRESS"},
		{"a topic without queues", []string{"topic", "create", "orders", "--queues", "0"}, "a topic needs at least one queue"},
		{"no message at all", []string{"topic", "produce", "orders", "-m", "x", "--count", "0"}, "must be at least 1"},
		{"broker without a file", []string{"broker"}, "-c"},
		{"broker without a node", []string{"broker", "-c", "../../../config/testdata/three-node.hcl"}, "--node n0|n1|n2"},
		{"level that is none", []string{"server", "--log-level", "loud"}, "write one of: trace, debug, info, warn, error"},
		{"server without a port", []string{"server", "--port", "0"}, "--port 0: use a port from 1 to 65535"},
		{"server on a host for nobody", []string{"server", "--host", "0.0.0.0"}, `--host: "0.0.0.0" is not a host that other machines can connect to`},
		{"file with a host and a port", []string{"config", "init", "--hosts", "10.0.0.1:9876"}, `--hosts: "10.0.0.1:9876" is not a host`},
		{"file with a bad name", []string{"config", "init", "--name", "a b"}, `--name: "a b" is not a name`},
		{"output that is none", []string{"version", "-o", "xml"}, "use table or json"},
		{"messages in a format that is none", []string{"topic", "produce", "orders", "-m", "x", "-o", "xml"}, "use table or json"},
		{"and read in one", []string{"topic", "consume", "orders", "-o", "xml"}, "use table or json"},
		{"address without a port", []string{"raft", "add-peer", "n3", "10.0.0.1"}, "host:port"},
		{"rejoin of nothing", []string{"raft", "rejoin", "n1", "--dir", "none"}, "specify the cluster file with -c, or the dev cluster with --dir"},
		{"rejoin of nobody", []string{"raft", "rejoin", "-c", "../../../config/testdata/three-node.hcl"}, "no node specified; available: n0, n1, n2"},
		{"rejoin of a wrong node", []string{"raft", "rejoin", "-c", "../../../config/testdata/three-node.hcl", "--node", "n7"}, `no broker group has a peer "n7"`},
		{"rejoin of two nodes", []string{"raft", "rejoin", "n1", "-c", "../../../config/testdata/three-node.hcl", "--node", "n2"}, "two different nodes specified: n1 and n2"},
		{"rejoin of a wrong group", []string{"raft", "rejoin", "n1", "-c", "../../../config/testdata/three-node.hcl", "--group", "G"}, `n1 is not a peer of broker group "G"`},
		{"even group", []string{"dev", "up", "--nodes", "2", "--dir", "none"}, "use 1, 3, 5 or 7"},
		{"too many nodes", []string{"dev", "up", "--groups", "9", "--dir", "none"}, "room for 24 nodes"},
		{"a file for three machines", []string{"dev", "up", "-c", "../../../config/testdata/three-node.hcl", "--dir", t.TempDir()}, "n0 and n1 would both listen on "},
		{"ports beyond the end", []string{"dev", "up", "--port-base", "65500", "--dir", "none"}, "use 1024 to"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if r := raftmq(t, nil, tt.args...); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, tt.want) {
				t.Errorf("got %d %q, want 2 with %q", r.Code, r.Stderr, tt.want)
			}
		})
	}
}

func TestVersion(t *testing.T) {
	r := raftmq(t, nil, "version", "-o", "json")
	var v version
	if err := json.Unmarshal([]byte(r.Stdout), &v); err != nil || v.Version == "" || !strings.HasPrefix(v.Go, "go1.") || v.LogFormat < 1 || v.FeatureLevel < 1 {
		t.Errorf("got %+v, %v", v, err)
	}
}

func TestVersionFlag(t *testing.T) {
	if r := raftmq(t, nil, "--version"); r.Code != 0 || !strings.HasPrefix(r.Stdout, "raftmq ") {
		t.Errorf("got %+v", r)
	}
}

func TestCompletion(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		if r := raftmq(t, nil, "completion", shell); r.Code != 0 || !strings.Contains(r.Stdout, "raftmq") {
			t.Errorf("%s: %d", shell, r.Code)
		}
	}
}

func TestNodesAndWordsAreCompleted(t *testing.T) {
	dir := generated(t, t.TempDir(), 1, 3, 0).Dir
	for _, tt := range []struct {
		want string
		args []string
	}{
		{"leader\nfollower\nnamesrv\nn0\nn1\nn2\n:4\n", []string{"dev", "kill", "--dir", dir, ""}},
		{":4\n", []string{"dev", "kill", "--dir", dir, "n1", ""}},
		{":4\n", []string{"dev", "start", "--dir", dir + "/none", ""}},
		{":4\n", []string{"topic", "produce", "-n", harness.FreeAddress(t), ""}},
		{"first\nlast\n:4\n", []string{"topic", "consume", "orders", "--from", ""}},
	} {
		if r := raftmq(t, nil, append([]string{"__complete"}, tt.args...)...); r.Code != 0 || r.Stdout != tt.want {
			t.Errorf("%q: got %q, want %q", tt.args, r.Stdout, tt.want)
		}
	}
}

func TestNoAdminPortAnswers(t *testing.T) {
	address := harness.FreeAddress(t)
	r := raftmq(t, nil, "raft", "list-peers", "--admin", address)
	if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, address) || !strings.Contains(r.Stderr, "--admin HOST:PORT") {
		t.Errorf("got %+v", r)
	}
}

// TestConsumersNeedANameServer: with --group the command waited for the topic without a word.
func TestConsumersNeedANameServer(t *testing.T) {
	for _, group := range []string{"", "billing"} {
		r := raftmq(t, nil, "topic", "consume", "orders", "-n", harness.FreeAddress(t), "--timeout", "2s", "--group", group)
		if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "no NameServer answered") {
			t.Errorf("group %q: %+v", group, r)
		}
	}
}

func TestAPortThatIsTaken(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	r := raftmq(t, nil, "namesrv", "--listen", ln.Addr().String())
	if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "address already in use; is another process running there?") {
		t.Errorf("got %+v", r)
	}
}

func TestAnAddressOfAnotherMachine(t *testing.T) {
	r := raftmq(t, nil, "namesrv", "--listen", "192.0.2.1:9876") // for documentation, nobody has it
	if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "is it an address of this machine?") || strings.Contains(r.Stderr, "another process") {
		t.Errorf("got %+v", r)
	}
}
