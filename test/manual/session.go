package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/test/transcript"
)

const (
	// patience is how long a cluster may take to reach the state that a page shows.
	patience = 2 * time.Minute
	// readingTime passes before a state is recorded. It covers the first offset commit of a Java consumer.
	readingTime = 12 * time.Second
	// commandTimeout covers a resize, which pauses its topic for over a minute.
	commandTimeout = 5 * time.Minute
	// shownDir stands for the temporary directory in the pages.
	shownDir = "/home/you"
	// javaOptions make a JVM start sooner.
	javaOptions = "JDK_JAVA_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
)

var (
	// showsState matches the commands that change nothing, and can therefore be repeated.
	showsState = regexp.MustCompile(`^raftmq \w+ (status|lag|trace|describe|list|getSyncStateSet)\b|^raftmq events`)
	// showsWideTable matches the commands whose tables the pages show as a terminal of 80 columns does.
	showsWideTable = regexp.MustCompile(`^raftmq (dev (up|status)|cluster status|group (lag|describe)|dlq list|tier status|doctor)\b`)
	// dependsOnMachine matches the commands whose lines differ with the machine and its load. Only their exit codes count.
	dependsOnMachine = regexp.MustCompile(`^raftmq (doctor|bench|events --since)`)
	// javaTimeout happens to a cold JVM on a busy machine, because the examples keep the client's timeout of 3 s.
	javaTimeout = regexp.MustCompile(`Remoting(TooMuchRequest|Timeout|SendRequest|Connect)Exception`)
	// noise is what the pages leave out: Maven's escape sequences, the JVM's note about javaOptions, and its warning
	// about the client's Netty.
	noise = regexp.MustCompile(`\x1b\[[\d;]*m|NOTE: Picked up JDK_JAVA_OPTIONS.*\n|WARNING: .*(sun\.misc\.Unsafe|io\.netty\.).*\n`)
)

// session is a reader who follows one page in an empty directory.
type session struct {
	binary    string
	recording bool
	released  bool // the page is that of an earlier release
	piped     bool // the page shows wide tables as a pipe gets them

	dir     string
	exports string // declares the variables that the page has exported so far
	program *program
}

// open prepares the directory, and runs the command that starts the cluster, if there is one.
func (s *session) open(ctx context.Context, start string) (err error) {
	if s.dir, err = os.MkdirTemp("", "demo"); err != nil {
		return err
	}
	if err := os.Symlink(s.binary, filepath.Join(s.dir, "raftmq")); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(s.dir, "examples/java"), os.DirFS("examples/java")); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(s.dir, "examples/python-grpc"), os.DirFS("examples/python-grpc")); err != nil || start == "" {
		return err
	}
	_, err = s.execute(ctx, transcript.Command{Line: start})
	return err
}

func (s *session) close() error {
	if s.program != nil {
		s.program.stop()
	}
	if s.dir == "" {
		return nil
	}
	clusters, _ := fs.Glob(os.DirFS(s.dir), "raftmq-dev*") // the pattern is valid
	for _, dir := range clusters {
		if _, err := s.execute(context.Background(), transcript.Command{Line: "raftmq dev down --dir " + dir}); err != nil {
			return err
		}
	}
	return os.RemoveAll(s.dir)
}

// follow runs a command of the page and returns its output. If the page shows the output, and the session is not
// recording, the two must agree.
func (s *session) follow(ctx context.Context, c transcript.Command, isShown bool) (output string, err error) {
	fmt.Println("$", c.Line)
	switch {
	case strings.HasPrefix(c.Line, "export "):
		return "", s.export(ctx, c.Line)
	case strings.HasSuffix(c.Line, "OrderConsumer"):
		return "", s.startProgram(ctx, c.Line)
	case s.recording && showsState.MatchString(c.Line):
		if err := pause(ctx, readingTime); err != nil {
			return "", err
		}
	}
	run := s.execute
	if showsWideTable.MatchString(c.Line) && !s.piped {
		run = s.executeOnTerminal
	} else if strings.HasPrefix(c.Line, "raftmq server") {
		run = func(ctx context.Context, c transcript.Command) (string, error) { return s.startServer(ctx, c.Line) }
	}
	outputCounts, compare := isShown && !s.recording && !dependsOnMachine.MatchString(c.Line), c.Compare
	if s.released {
		compare = c.CompareWithRelease
	}
	for deadline := time.Now().Add(patience); ; {
		if output, err = run(ctx, c); err == nil && outputCounts {
			err = compare(output)
		}
		repeatable := showsState.MatchString(c.Line) || javaTimeout.MatchString(output)
		if err == nil || !repeatable || time.Now().After(deadline) {
			return output, err
		}
		if err := pause(ctx, time.Second); err != nil {
			return "", err
		}
	}
}

// export evaluates a variable once, as the reader's shell does, so that a random value is the same for all commands.
func (s *session) export(ctx context.Context, line string) error {
	name, _, _ := strings.Cut(strings.TrimPrefix(line, "export "), "=")
	declaration, err := s.execute(ctx, transcript.Command{Line: line + "\ndeclare -p " + name})
	s.exports += declaration
	return err
}

// execute runs a command once, and checks its exit code.
func (s *session) execute(ctx context.Context, c transcript.Command) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	shell := s.shell(ctx, c.Line)
	out, err := shell.CombinedOutput()
	if shell.ProcessState.ExitCode() != c.ExitCode() {
		return string(out), fmt.Errorf("%s: %w, want exit code %d:\n%s", c.Line, cmp.Or(err, errors.New("succeeded")), c.ExitCode(), out)
	}
	output := strings.ReplaceAll(noise.ReplaceAllString(string(out), ""), s.dir, shownDir)
	if output != "" && !strings.HasSuffix(output, "\n") {
		output += "\n"
	}
	return output, nil
}

// executeOnTerminal is execute with the output on a terminal of 80 columns.
func (s *session) executeOnTerminal(ctx context.Context, c transcript.Command) (string, error) {
	line := shell.Quote("stty cols 80 -onlcr; exec </dev/null; " + c.Line)
	return s.execute(ctx, transcript.Command{Line: fmt.Sprintf("SHELL=bash script -qec %s /dev/null # exits with %d", line, c.ExitCode())})
}

func (s *session) shell(ctx context.Context, line string) *exec.Cmd {
	shell := exec.CommandContext(ctx, "bash", "-c", s.exports+line)
	shell.Dir, shell.WaitDelay = s.dir, time.Second
	// The user's own contexts must not lead a command to another cluster.
	shell.Env = append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+filepath.Join(s.dir, ".config"), "NAMESRV_ADDR=", javaOptions)
	return shell
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
