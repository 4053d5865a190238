package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Process is a program that runs until it is stopped or the test ends.
type Process struct {
	*os.Process
	// Running ends when the process has exited.
	Running context.Context

	t    testing.TB
	log  string
	exit error // valid once Running has ended
}

// Start starts a command. Its standard output and error go into its log, unless cmd sends them elsewhere.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return StartWith(t, cmd, (*exec.Cmd).Start)
}

// StartWith is Start with a function in place of cmd.Start, such as one that starts cmd in another network namespace.
func StartWith(t testing.TB, cmd *exec.Cmd, start func(*exec.Cmd) error) *Process {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	Must(t, err)
	defer log.Close()
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	if cmd.Stderr == nil {
		cmd.Stderr = log
	}
	cmd.SysProcAttr = ownGroup()
	Must(t, start(cmd))
	running, exited := context.WithCancel(context.Background())
	p := &Process{Process: cmd.Process, Running: running, t: t, log: log.Name()}
	go func() {
		p.exit = cmd.Wait()
		exited()
	}()
	t.Cleanup(func() {
		p.Kill()
		showLog(t, strings.Join(cmd.Args, " "), p.log)
	})
	return p
}

// showLog shows the end of a log if the test has failed.
func showLog(t testing.TB, name, file string) {
	if text, err := os.ReadFile(file); err == nil && len(text) > 0 && t.Failed() {
		t.Logf("the log of %s ends with:\n%s", name, text[max(0, len(text)-4000):])
	}
}

// Output returns the log so far.
func (p *Process) Output() string {
	text, _ := os.ReadFile(p.log) // Start has created it
	return string(text)
}

// AwaitOutput waits until the log contains a text. It fails the test if the process exits first.
func (p *Process) AwaitOutput(text string) {
	p.t.Helper()
	Eventually(p.t, text, func() bool { return p.Running.Err() != nil || strings.Contains(p.Output(), text) })
	if !strings.Contains(p.Output(), text) {
		p.t.Fatalf("the process has exited without printing %q: %v", text, p.exit)
	}
}

// Stop sends a signal, waits until the process has exited, and returns the error of exec.Cmd.Wait.
func (p *Process) Stop(signal os.Signal) error {
	_ = p.Signal(signal) // it may have exited
	<-p.Running.Done()
	return p.exit
}

// Kill ends the process, on Linux with its children, and waits for it.
func (p *Process) Kill() {
	if p.Running.Err() == nil {
		_ = killGroup(p.Process) // it may have exited meanwhile
	}
	<-p.Running.Done()
}

// Server is a running "raftmq server".
type Server struct {
	*Process
	Data string
	// The addresses of its ports.
	Namesrv, Client, Admin, GRPC string
}

// StartServer starts "raftmq server" on free ports, with further environment variables, and waits until it is ready.
func StartServer(t *testing.T, environ ...string) Server {
	t.Helper()
	base, data := FreeBase(t), DataDir(t)
	port := func(i int) string { return fmt.Sprint(base + i) }
	cmd := Command(t, "server", "--data", data, "--namesrv-port", port(0), "--port", port(4), "--raft-port", port(5),
		"--admin-port", port(6), "--grpc-port", port(7))
	cmd.Env, cmd.Stderr = append(cmd.Env, environ...), t.Output()
	at := func(i int) string { return "127.0.0.1:" + port(i) }
	s := Server{Process: Start(t, cmd), Data: data, Namesrv: at(0), Client: at(4), Admin: at(6), GRPC: at(7)}
	s.AwaitOutput("\n")
	if !strings.HasPrefix(s.Output(), "raftmq is ready.\n") {
		t.Fatalf("the server says %q", s.Output())
	}
	return s
}
