package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// program is a consumer or a server that a page leaves running in a second terminal.
type program struct {
	line   string
	log    string // the file with its output
	cancel context.CancelFunc
	exited chan struct{}
}

func (s *session) startProgram(ctx context.Context, line string) error {
	log, err := os.Create(filepath.Join(s.dir, "program.out"))
	if err != nil {
		return err
	}
	defer log.Close()
	ctx, cancel := context.WithCancel(ctx)
	shell := s.shell(ctx, "exec "+line)
	shell.Stdout, shell.Stderr = log, log
	shell.Cancel = func() error { return shell.Process.Signal(syscall.SIGTERM) } // a server removes ephemeral data
	shell.WaitDelay = 10 * time.Second
	if err := shell.Start(); err != nil {
		cancel()
		return err
	}
	p := &program{line: line, log: log.Name(), cancel: cancel, exited: make(chan struct{})}
	go func() {
		_ = shell.Wait() // its output says why it ended
		close(p.exited)
	}()
	s.program = p
	return nil
}

func (p *program) stop() {
	p.cancel()
	<-p.exited
}

func (p *program) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// awaitReceipt waits until the consumer has printed a line. It restarts a consumer whose start has timed out.
func (s *session) awaitReceipt(ctx context.Context, want string) error {
	if s.program == nil {
		return errors.New("the page has started no consumer")
	}
	for deadline := time.Now().Add(patience); ; {
		exited := s.program.hasExited()
		output, err := os.ReadFile(s.program.log)
		switch {
		case err != nil:
			return err
		case strings.Contains(string(output), want+"\n"):
			fmt.Println(want)
			return nil
		case time.Now().After(deadline), exited && !javaTimeout.Match(output):
			return fmt.Errorf("the consumer did not print %q:\n%s", want, output)
		case exited:
			err = s.startProgram(ctx, s.program.line)
		default:
			err = pause(ctx, 200*time.Millisecond)
		}
		if err != nil {
			return err
		}
	}
}

// startServer starts a server, and returns what it prints when it is ready: lines that arrive within a second.
func (s *session) startServer(ctx context.Context, line string) (string, error) {
	if err := s.startProgram(ctx, line); err != nil {
		return "", err
	}
	for previous, deadline := "", time.Now().Add(patience); ; {
		if err := pause(ctx, time.Second); err != nil {
			return "", err
		}
		output, err := os.ReadFile(s.program.log)
		switch {
		case err != nil:
			return "", err
		case s.program.hasExited(), time.Now().After(deadline):
			return "", fmt.Errorf("%s did not become ready:\n%s", line, output)
		case previous != "" && previous == string(output):
			return previous, nil
		}
		previous = string(output)
	}
}
