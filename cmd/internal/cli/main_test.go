package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/test/harness"
)

// roleVariable makes the test binary another program: "raftmq" is the real one.
const roleVariable = "CLI_TEST_ROLE"

func TestMain(m *testing.M) {
	switch role := os.Getenv(roleVariable); role {
	case "":
		// An in-process raftmq dev up starts this binary as its nodes. Each would run all tests again, and start more nodes.
		if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
			fmt.Fprintf(os.Stderr, "the test binary was started as raftmq %s; start processes with harness.Run\n", os.Args[1])
			os.Exit(command.ExitUsage)
		}
		code := m.Run()
		harness.Clean()
		os.Exit(code)
	case "raftmq":
		os.Exit(invocation.ExitCode(Run(context.Background(), invocation.ThisProcess())))
	}
}

// raftmq runs the real command tree in this process.
func raftmq(t *testing.T, environ []string, args ...string) harness.Result {
	t.Helper()
	return raftmqWith(t, environ, "", args...)
}

func raftmqWith(t *testing.T, environ []string, stdin string, args ...string) harness.Result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	ctx := context.WithoutCancel(t.Context()) // which has ended when a cleanup takes a cluster down
	err := Run(ctx, command.Environment{Args: append([]string{"raftmq"}, args...), Environ: environ, Stdin: strings.NewReader(stdin), Stdout: &stdout, Stderr: &stderr})
	return harness.Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: invocation.ExitCode(err)}
}
