package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/test/harness"
)

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// TestRecoverNeedsASecondWordForSilentMembers: the others come back while the command asks, or stand still, and would
// go on as a group of their own. The command acts as on a machine that is not theirs.
func TestRecoverNeedsASecondWordForSilentMembers(t *testing.T) {
	t.Parallel()
	c := newRejoinCluster(t)
	file := filepath.Join(t.TempDir(), dev.ClusterFile)
	for _, name := range []string{dev.ClusterFile, dev.SecretFile, dev.NamesrvSecretFile, dev.TokenFile} {
		text, err := os.ReadFile(filepath.Join(c.dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(filepath.Dir(file), name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	words := []string{"raft", "recover", "-c", file, "--data", c.dir, "--node", "n0"}
	for _, id := range []string{"n0", "n1", "n2"} {
		harness.MustRun(t, "dev", "kill", id, "--dir", c.dir)
	}
	var stderr strings.Builder
	err := Run(t.Context(), command.Environment{Args: append([]string{"raftmq"}, words...), Stdout: io.Discard,
		Stderr: &stderr, Stdin: readerFunc(func(b []byte) (int, error) {
			harness.MustRun(t, "dev", "start", "n1", "--dir", c.dir)
			harness.MustRun(t, "dev", "start", "n2", "--dir", c.dir)
			return copy(b, "y\n"), io.EOF
		})})
	if invocation.ExitCode(err) != command.ExitUsage || !strings.Contains(stderr.String(), "n1 and n2 of") ||
		!strings.Contains(stderr.String(), "nothing was changed") {
		t.Errorf("the others come back while the question stands: %v, %s", err, stderr.String())
	}

	for _, id := range []string{"n1", "n2"} {
		harness.MustRun(t, "dev", "kill", id, "--signal", "STOP", "--dir", c.dir)
	}
	words = append(words, "--yes")
	r := harness.Run(t, words...)
	if r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "n1: ") || !strings.Contains(r.Stderr, "n2: ") ||
		!strings.Contains(r.Stderr, "Nothing was changed") {
		t.Errorf("two of three members are silent: %+v", r)
	}
	if r := harness.Run(t, append(words, "--risk-two-leaders")...); r.Code != 0 ||
		!strings.Contains(r.Stdout, "n0 is the only member") || !strings.Contains(r.Stdout, "raft rejoin NODE -c "+file+" --data "+c.dir) {
		t.Errorf("with the second word: %+v", r)
	}
}
