package dev

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/internal/wait"
)

// exitWait is how long a process that something else has killed may hold its ports and locks. It is not recognised
// meanwhile, because it has lost its command line.
const exitWait = 2 * time.Second

// awaitPorts waits until the ports of id are free. If one stays in use, the error names it.
func awaitPorts(id string, addresses []string, configFile string) error {
	ctx, cancel := context.WithTimeout(context.Background(), exitWait)
	defer cancel()
	var err error
	_ = wait.Until(ctx, func() bool { // err says it better
		err = checkPorts(id, addresses, configFile)
		return err == nil
	})
	return err
}

// Start starts the process of id in a session of its own, so that it outlives this command, with its output in its log.
func (d *Cluster) Start(id string) error {
	if err := awaitPorts(id, d.Addresses(id), d.ConfigFile); err != nil {
		return err
	}
	for _, dir := range []string{"run", "log"} {
		if err := os.MkdirAll(d.Path(dir), 0o755); err != nil {
			return err
		}
	}
	log, err := os.OpenFile(d.LogFile(id), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()

	program := d.Program
	if program == "" {
		if program, err = os.Executable(); err != nil {
			return err
		}
	}
	if err := d.EnsureToken(); err != nil {
		return err
	}

	cmd := exec.Command(program, d.CommandLine(id)...)
	cmd.Dir = d.Dir
	cmd.Env = append(withoutSettings(d.Environ), d.tokenEnviron()...)
	cmd.Stdout = log
	cmd.Stderr = log
	osproc.Detach(cmd)

	os.Remove(d.pidFile(id)) // an earlier run may have left it
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", id, err)
	}
	if err := os.WriteFile(d.ParentFile(id), []byte(strconv.Itoa(cmd.Process.Pid)+"\n"), 0o644); err != nil {
		cmd.Process.Kill()
		return err
	}
	d.awaitCommandLine(id, cmd.Process.Pid)
	return nil
}

// commandLineWait bounds how long a new process may have no command line. On Windows the program has to run before it
// is recognised.
const commandLineWait = 10 * time.Second

// awaitCommandLine waits until a process that was just started can be told by its command line, or has ended. The
// kernel lets Start return before the new program's arguments are in place, so on a busy machine a node that was
// starting looked like one that had ended.
func (d *Directory) awaitCommandLine(id string, pid int) {
	ctx, cancel := context.WithTimeout(context.Background(), commandLineWait)
	defer cancel()
	_ = wait.Until(ctx, func() bool { return d.Parent(id) != 0 || !Alive(pid) }) // who asks next finds out
}

// CommandLine is how the process of id is called, without the program.
func (d *Cluster) CommandLine(id string) []string {
	if id == Namesrv {
		return []string{"namesrv", "-c", d.ConfigFile, "--pid-file", d.pidFile(id)}
	}
	args := []string{"broker", "-c", d.ConfigFile, "--node", id, "--data", d.Dir, "--pid-file", d.pidFile(id)}
	if d.Supervise {
		args = append(args, "--supervise")
	}
	return args
}

// withoutSettings keeps what the user has set for his clients, NAMESRV_ADDR above all, away from the nodes.
func withoutSettings(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(entry string) bool {
		return strings.HasPrefix(entry, "RAFTMQ_") || strings.HasPrefix(entry, "NAMESRV_ADDR=") || strings.HasPrefix(entry, "LISTEN_") ||
			strings.HasPrefix(entry, "NOTIFY_SOCKET=")
	})
}

// StartRecovered starts the process of id and returns when it has come up.
func (d *Cluster) StartRecovered(ctx context.Context, id string) error {
	if err := d.Start(id); err != nil {
		return err
	}
	ended := false
	err := wait.Until(ctx, func() bool {
		ended = d.Parent(id) == 0
		return ended || readiness{d}.recovered(ctx, id)
	})
	if err != nil || ended {
		return fmt.Errorf("%s did not start; last lines of its log %s:\n%s", id, d.LogFile(id), d.LogTail(id))
	}
	return nil
}
