package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// javaClient drives scripts/peers/stock/Producers.java. It starts the JVM on first use, and again after it has hung.
type javaClient struct {
	tools, home string

	cmd     *exec.Cmd
	in      io.Writer
	answers *bufio.Scanner
}

func (j *javaClient) start() error {
	classPath := fmt.Sprintf("%[1]s/classes:%[1]s/grpc/*:%[1]s/lib/*", j.tools)
	cmd := command(context.Background(), "", "java", "-Xms1g", "-Xmx1g", "-XX:-UsePerfData", "-Duser.home="+j.home, "-cp", classPath, "Producers")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	j.cmd, j.in, j.answers = cmd, in, bufio.NewScanner(out)
	return nil
}

// suspend stops the JVM until resume is called, so that its compilers and timers use no CPU.
func (j *javaClient) suspend() (resume func()) {
	if j.cmd == nil {
		return func() {}
	}
	j.cmd.Process.Signal(syscall.SIGSTOP)
	return func() { j.cmd.Process.Signal(syscall.SIGCONT) }
}

// ask executes a command that should take about the planned time.
func (j *javaClient) ask(planned time.Duration, words ...any) (string, error) {
	if j.cmd == nil {
		if err := j.start(); err != nil {
			return "", err
		}
	}
	cmd := j.cmd
	defer time.AfterFunc(planned+patience, func() { cmd.Process.Kill() }).Stop()
	fmt.Fprintln(j.in, words...)
	for j.answers.Scan() { // other lines are the clients' logs
		switch status, rest, _ := strings.Cut(j.answers.Text(), " "); status {
		case "ok":
			return rest, nil
		case "error":
			return "", fmt.Errorf("the Java client, at %v: %s", words, rest)
		}
	}
	j.cmd = nil
	return "", fmt.Errorf("the Java client ended at %v, and will start cold: %v", words, cmd.Wait())
}

func (j *javaClient) send(threads int, d time.Duration) (acknowledged, failed, seconds float64, err error) {
	answer, err := j.ask(d, "send", threads, d.Milliseconds())
	if err == nil {
		_, err = fmt.Sscan(answer, &acknowledged, &failed, &seconds)
	}
	return acknowledged, failed, seconds, err
}
