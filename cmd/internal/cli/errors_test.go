package cli

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/test/harness"
)

// goInternals matches what Go's libraries and formatting verbs put into an error.
var goInternals = regexp.MustCompile(`map\[|&\{|%!|<nil>|\(s\)|context (deadline|canceled)|(dial|read|write|listen) tcp|i/o timeout|strconv\.|time: |rpc error|\bEOF\b|goroutine \d|"http://`)

func checkError(t *testing.T, args []string, r harness.Result, want string) {
	t.Helper()
	if r.Code == 0 || !strings.Contains(r.Stderr, want) {
		t.Errorf("%q: exit code %d and %q, want an error with %q", args, r.Code, r.Stderr, want)
	}
	if found := goInternals.FindString(r.Stderr); found != "" {
		t.Errorf("%q: the error contains %q:\n%s", args, found, r.Stderr)
	}
}

// leafCommands returns the commands that do something and whose command line Cobra parses.
func leafCommands() []*cobra.Command {
	return slices.DeleteFunc(releasedCommands(), func(c *cobra.Command) bool {
		return c.HasSubCommands() || c.DisableFlagParsing || c.Name() == "help" || c.Parent().Name() == "completion"
	})
}

func commandLine(c *cobra.Command, args ...string) []string {
	return append(strings.Fields(c.CommandPath())[1:], args...)
}

func TestWrongArgumentCountsAreExplained(t *testing.T) {
	for _, c := range leafCommands() {
		if c.Args == nil {
			t.Errorf("%s does not check its arguments", c.CommandPath())
		}
		want := "missing argument"
		for n := range 5 {
			args := slices.Repeat([]string{"x"}, n)
			if c.ValidateArgs(args) == nil { // not run, since it would do its work
				want = `unexpected argument "x"`
				continue
			}
			r := raftmq(t, nil, commandLine(c, args...)...)
			checkError(t, commandLine(c, args...), r, want)
			if r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "\nusage: "+c.CommandPath()) {
				t.Errorf("%s with %d arguments: %+v", c.CommandPath(), n, r)
			}
		}
	}
}

func TestInvalidFlagValuesAreExplained(t *testing.T) {
	for _, c := range leafCommands() {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Set("x") != nil {
				args := commandLine(c, "--"+f.Name+"=x")
				checkError(t, args, raftmq(t, nil, args...), `invalid value "x" for --`+f.Name+": use ")
			}
		})
	}
}

func inputFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// remoteCommandLines returns a valid command line for every command that connects to a cluster, with address as its
// only address.
func remoteCommandLines(t *testing.T, address string) (lines [][]string) {
	accounts := inputFile(t, "accounts:\n- {accessKey: someone, secretKey: a-password}\n")
	arguments := map[string]string{
		"acl allow": "u pub Topic:t", "acl deny": "u pub Topic:t", "acl delete": "u --all", "acl import": accounts, "user update": "u --super",
		"topic delete": "t --yes", "topic produce": "t -m x", "group reset": "g --to first", "raft add-peer": "n3 " + address, "node drain": "n0",
		"upgrade": "--with {node} --dry-run", "bench suite": "quick", "bench receive": "--endpoint " + address, "bench failover": "--fault-command true",
		"migrate": "--from " + address + " --to " + address, "backup create": t.TempDir(), "group delete": "g --yes", "dlq purge": "g --yes",
		"group prune": "--idle 30d", "acl copy": "--from " + address,
		"node add": "n3 --host 127.0.0.1", "node remove": "n3", "cluster add-group": "g3",
		"topic trim": "t --to last", "topic update": "t --perm r", "apply": "-f " + inputFile(t, "topic: []"),
		"group unsubscribe": "g --topic t --dry-run", "message redeliver": "x --group g",
		"topic resize": "t --queues 2 --yes", "cluster retire-group": "g1 --yes",
		"light delete": "t/x --yes",
		"quota set":    "Topic:t --send-messages 1", "quota delete": "Topic:t", "tier off": "--discard",
	}
	// Servers, commands that need a node's files, and those that succeed without a cluster.
	local := []string{"broker", "proxy", "namesrv", "raft rejoin", "raft recover", "backup restore", "debug bundle", "context set", "cluster scale"}
	for _, c := range leafCommands() {
		name := strings.Join(commandLine(c), " ")
		var flags []string
		for _, flag := range []string{"namesrv", "admin"} {
			if c.Flag(flag) != nil {
				flags = append(flags, "--"+flag, address)
			}
		}
		if slices.Contains(local, name) || (flags == nil && name != "migrate") {
			continue
		}
		if c.Flag("timeout") != nil {
			flags = append(flags, "--timeout", "500ms")
		}
		args := strings.Fields(arguments[name])
		if len(args) == 0 && c.ValidateArgs(nil) != nil {
			args = []string{"x"}
		}
		lines = append(lines, commandLine(c, append(args, flags...)...))
	}
	return lines
}

func checkUnreachable(t *testing.T, lines [][]string, address string) {
	var running sync.WaitGroup
	for _, args := range lines {
		running.Go(func() { checkError(t, args, raftmqWith(t, nil, "a-password\n", args...), address) })
	}
	running.Wait()
}

func TestAClosedPortIsExplained(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the timeout of every command")
	}
	t.Parallel() // some commands retry for seconds
	address := harness.FreeAddress(t)
	lines := remoteCommandLines(t, address)

	// Each mqadmin command gets the options that its synopsis requires, and the first of each set of alternatives.
	optional := regexp.MustCompile(`\[[^\]]*\]|\|[^)]*\)|\(`)
	list := inputFile(t, `[{"topicName": "t", "groupName": "g"}]`)
	values := strings.NewReplacer("ADDR", address, "BOOL", "true", "TIME", "now", "MODE", "POP", "METHOD", "get", "FILE", list, "DECISION", "Allow",
		"IDS", fmt.Sprintf("7F000001%08X%016X", netip.MustParseAddrPort(address).Port(), 0)) // an offset message ID contains the broker's address
	for _, name := range mqadminCommands(t) {
		_, synopsis, _ := strings.Cut(raftmq(t, nil, "mqadmin", "help", name).Stdout, "[-n NAMESERVERS]")
		synopsis, _, _ = strings.Cut(synopsis, "\n") // the long names follow
		args := []string{"mqadmin", name, "-n", address}
		for word := range strings.FieldsSeq(optional.ReplaceAllString(synopsis, "")) {
			if word == "N" {
				word = "6"
			}
			args = append(args, values.Replace(word))
		}
		lines = append(lines, args)
	}
	checkUnreachable(t, lines, address)
}

func TestAServerThatDoesNotAnswerIsExplained(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the timeout of every command")
	}
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0") // the kernel completes connections, and nothing reads from them
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	checkUnreachable(t, remoteCommandLines(t, ln.Addr().String()), ln.Addr().String())
}
