package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Values for nice(1).
const (
	normalPriority = 0
	lowestPriority = 19
)

// How many of the last lines of a script's output are printed.
const (
	linesAfterPass    = 15
	linesAfterFailure = 200
)

// A stage is one shell command. Either script or tests is set.
type stage struct {
	name   string
	script string
	tests  *goTest
}

func (s stage) command() string {
	if s.tests != nil {
		return s.tests.command()
	}
	return s.script
}

// result is what became of a stage.
type result struct {
	stage     stage
	err       error
	wall, cpu time.Duration // cpu leaves out daemons, such as the nodes of "raftmq dev up"
	tests     []testResult
	repeat    []string // after a failure: the commands that repeat it
	recalled  bool     // from the journal, which does not keep tests
}

func (r runner) runStage(ctx context.Context, s stage, nice int) result {
	r.announce(s, "begins")
	began := time.Now()
	res := result{stage: s}
	log := filepath.Join(r.logs, s.name+".log")
	faults := &faultWatcher{ctx: ctx}
	if s.tests != nil {
		res.tests, res.cpu, res.err = r.runTests(ctx, s.tests, nice, log, faults)
		res.err = errors.Join(res.err, r.ledger.record(s.name, res.tests))
		res.repeat = s.tests.repeatCommands(res.tests)
	} else {
		res.cpu, res.err = execute(ctx, s.command(), nice, log, faults)
		output, _ := os.ReadFile(log) // if there is none, res.err says why
		lines := linesAfterPass
		if res.err != nil {
			lines = linesAfterFailure
		}
		fmt.Fprint(r.out, lastLines(string(output), lines))
	}
	res.wall = time.Since(began)
	if res.err == nil {
		r.announce(s, "passed in "+clock(res.wall))
		return res
	}
	if len(res.repeat) == 0 {
		res.repeat = []string{s.command()}
	}
	if errors.Is(context.Cause(ctx), errTimeIsUp) && !faults.found {
		res.err = errTimeIsUp
		r.announce(s, "is stopped: "+res.err.Error())
		return res
	}
	r.announce(s, "FAILED: "+res.err.Error())
	return res
}

// runTests is execute for a "go test" command. It also returns how each test ended.
func (r runner) runTests(ctx context.Context, g *goTest, nice int, log string, out io.Writer) (_ []testResult, cpu time.Duration, err error) {
	if g.remainder {
		if g, err = remainder(*g, r.ledger.read(shortTests.name)); g == nil {
			return nil, 0, err
		}
	}
	events := newEventReader(r.out)
	cpu, err = execute(ctx, g.command()+" -json", nice, log, io.MultiWriter(out, events))
	return events.finish(), cpu, err
}

func (r runner) announce(s stage, what string) {
	fmt.Fprintf(r.out, "=== %s %s %s\n", clock(time.Since(r.began)), s.name, what)
}

// execute runs a shell command, writes its output to the file log and to out, and returns the CPU time that it used.
func execute(ctx context.Context, command string, nice int, log string, out io.Writer) (time.Duration, error) {
	file, err := os.Create(log)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	cmd := exec.CommandContext(ctx, "nice", "-n", strconv.Itoa(nice), "sh", "-c", command)
	cmd.Stdout = io.MultiWriter(file, out)
	cmd.Stderr = cmd.Stdout
	// An interrupt has to reach all processes of the stage. After SIGINT, unlike SIGTERM, "go test" waits for its tests to
	// clean up.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = stopTime
	err = cmd.Run()
	if cmd.ProcessState == nil {
		return 0, err
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

// lastLines returns at most n lines from the end of text, each with its newline.
func lastLines(text string, n int) string {
	if text == "" {
		return ""
	}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n") + "\n"
}
