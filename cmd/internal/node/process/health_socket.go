package process

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
)

// HealthDirVariable names the directory in which each serving process has a Unix socket for CheckHealth. The container
// images set it, because their health check knows neither which processes run nor their ports.
const HealthDirVariable = invocation.HealthDirVariable

const (
	healthy       = "ready"
	healthTimeout = 5 * time.Second
)

// healthSocket is the service that tells each connection whether the process is ready, or what it waits for. The
// process can do without it.
func (p *process) healthSocket() service {
	return service{"health socket", func(ctx context.Context) error {
		if p.healthDir != "" {
			if err := serveHealth(ctx, p.healthDir, p.startup.health); ctx.Err() == nil {
				p.logger.Warn("raftmq healthcheck cannot reach this process", "error", err, "next", "set "+HealthDirVariable+" to a writable directory")
			}
		}
		<-ctx.Done()
		return nil
	}}
}

func serveHealth(ctx context.Context, dir string, awaited func() error) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return serveAnswers(ctx, filepath.Join(dir, rand.Text()[:8]+".sock"), func() string {
		if err := awaited(); err != nil {
			return err.Error()
		}
		return healthy
	})
}

// serveAnswers writes the result of respond to each connection of a Unix socket, until ctx ends.
func serveAnswers(ctx context.Context, socket string, respond func() string) error {
	ln, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	defer ln.Close()
	defer context.AfterFunc(ctx, func() { ln.Close() })()
	for {
		conn, err := ln.Accept()
		if err != nil {
			return err
		}
		answer := respond()
		conn.SetDeadline(time.Now().Add(healthTimeout))
		io.WriteString(conn, answer) // a failure shows at the other end
		conn.Close()
	}
}

// CheckHealth returns nil if at least one process has its socket in dir, and all that do are ready.
func CheckHealth(dir string) error {
	sockets, _ := os.ReadDir(dir) // the first process creates it
	var failures error
	running := 0
	for _, socket := range sockets {
		conn, err := net.DialTimeout("unix", filepath.Join(dir, socket.Name()), healthTimeout)
		if err != nil {
			continue // its process was killed
		}
		running++
		conn.SetDeadline(time.Now().Add(healthTimeout))
		answer, err := io.ReadAll(conn)
		conn.Close()
		if err == nil && string(answer) != healthy {
			err = fmt.Errorf("not ready: %s", answer)
		}
		failures = errors.Join(failures, err)
	}
	if running == 0 {
		return fmt.Errorf("no NameServer, broker or proxy is running with %s=%s", HealthDirVariable, dir)
	}
	return failures
}
