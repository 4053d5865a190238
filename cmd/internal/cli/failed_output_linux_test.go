package cli

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/test/harness"
)

// smallFile accepts a number of lines, and then fails with err.
type smallFile struct {
	lines int
	err   error
}

func (f *smallFile) Write(b []byte) (int, error) {
	if f.lines -= bytes.Count(b, []byte("\n")); f.lines < 0 {
		return 0, f.err
	}
	return len(b), nil
}

// runInto runs a command with the given standard output. The command must end by itself.
func runInto(t *testing.T, stdout io.Writer, line string) (code int, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	var said strings.Builder
	err := Run(ctx, command.Environment{Args: strings.Fields("raftmq " + line), Stdin: strings.NewReader(""), Stdout: stdout, Stderr: &said})
	if ctx.Err() != nil {
		t.Fatalf("%s did not stop", line)
	}
	return invocation.ExitCode(err), said.String()
}

func TestFailedOutput(t *testing.T) {
	s := startReleasedServer(t)
	n, admin := " -n "+s.namesrv, " --admin "+s.admin
	for _, line := range []string{"topic create orders --queues 1", "topic produce orders -m x --count 10 --light-queue alice"} {
		if code, said := runInto(t, io.Discard, line+n); code != 0 {
			t.Fatal(said)
		}
	}
	t.Run("commands stop and fail", func(t *testing.T) {
		for _, line := range []string{
			"--help", "version", "completion bash", "mqadmin help", "topic list" + n, "topic list -o json" + n, "group create g" + n,
			"topic consume orders --from first" + n, "light consume %LMQ%alice" + n, "topic produce other -m x --count 1000000000" + n,
			"dlq export g -o csv" + n, "cluster status --watch" + admin, "events --follow" + admin, "backup create -" + admin,
			"mqadmin topicList" + n, "mqadmin printMsg -t orders" + n, "mqadmin haStatus -c DefaultCluster -i 1" + n, "mqadmin clusterRT -a 2 -s 1" + n,
		} {
			code, said := runInto(t, &smallFile{-1, syscall.ENOSPC}, line)
			if code != command.ExitFailed || strings.Count(said, "cannot write to standard output: no space") != 1 {
				t.Errorf("%s on a full disk: exit code %d, %q", line, code, said)
			}
			if code, said := runInto(t, &smallFile{-1, syscall.EPIPE}, line); code != command.ExitClosedPipe || strings.Contains(said, "error") {
				t.Errorf("%s into a closed pipe: exit code %d, %q", line, code, said)
			}
		}
	})
	t.Run("only what was written is committed", func(t *testing.T) {
		for i, c := range []struct {
			format string
			file   smallFile
			next   string
		}{
			{"table", smallFile{0, syscall.ENOSPC}, "@0 "},
			{"table", smallFile{4, syscall.ENOSPC}, "@4 "},
			{"json", smallFile{9, syscall.EFBIG}, "@9 "},
			{"json", smallFile{4, syscall.EPIPE}, "@0 "}, // nobody knows how much was read
		} {
			consume := "topic consume orders --from first --group g" + strconv.Itoa(i) + n
			code, _ := runInto(t, &c.file, consume+" --count 10 -o "+c.format)
			var next strings.Builder
			runInto(t, &next, consume+" --count 1")
			if code == 0 || !strings.Contains(next.String(), c.next) {
				t.Errorf("case %d: exit code %d, and the next run begins with %q", i, code, &next)
			}
		}
	})
}

func TestAServerOutlivesTheReaderOfItsLog(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a process")
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	defer w.Close()
	base := harness.FreeBase(t)
	s := releasedServer{namesrv: "127.0.0.1:" + strconv.Itoa(base), admin: "127.0.0.1:" + strconv.Itoa(base+1)}
	cmd := harness.Command(t, "namesrv", "--listen", s.namesrv, "--admin", s.admin)
	cmd.Stdout, cmd.Stderr = w, w
	server := harness.Start(t, cmd)
	harness.Eventually(t, "the server answers", func() bool {
		_, _, err := s.request(t.Context(), http.MethodGet, "/healthz", s.admin)
		return err == nil
	})
	if err := server.Stop(syscall.SIGTERM); err != nil {
		t.Errorf("the server ended with %v", err)
	}
}
