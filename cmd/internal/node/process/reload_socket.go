package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
)

// ErrNoReloadSocket means that the process of the unit is still starting or is of a release before 0.10, or that
// systemd is older than version 240 and names no RuntimeDirectory.
var ErrNoReloadSocket = errors.New("the running process cannot say how a reload ends")

const reloadTimeout = time.Minute

type reloadAnswer struct {
	Restart []string `json:"restart"`
	Error   string   `json:"error"`
}

// reloadSocket returns the socket in the RuntimeDirectory of one of raftmq's systemd units or in a container's
// directory for sockets, or "" elsewhere. If a container has several processes, the socket is that of the last one.
func reloadSocket(environ []string) string {
	if dir := invocation.EnvValue(environ, "RUNTIME_DIRECTORY"); strings.HasPrefix(filepath.Base(dir), "raftmq") {
		return filepath.Join(dir, "reload.sock")
	}
	if invocation.InContainer(environ) { // in a subdirectory, because CheckHealth connects to every socket
		return filepath.Join(invocation.EnvValue(environ, HealthDirVariable), "control", "reload.sock")
	}
	return ""
}

// serve reloads for each connection to socket. Unlike SIGHUP, that has an answer.
func (r *reloader) serve(ctx context.Context, socket string) {
	os.MkdirAll(filepath.Dir(socket), 0o755) // a failure shows below
	os.Remove(socket)                        // a crash leaves it behind
	err := serveAnswers(ctx, socket, func() string {
		_, restart, err := r.reload()
		answer := reloadAnswer{Restart: restart}
		if err != nil {
			answer.Error = err.Error()
		}
		text, _ := json.Marshal(answer) // strings always encode
		return string(text)
	})
	if ctx.Err() == nil {
		r.logger.Warn("raftmq config reload cannot learn how a reload ends", "error", err)
	}
}

// Reload has the process of the calling systemd unit or container reload, and returns the changed keys that need a
// restart.
func Reload(environ []string) (restart []string, err error) {
	socket := reloadSocket(environ)
	if socket == "" && invocation.EnvValue(environ, "MAINPID") != "" {
		return nil, ErrNoReloadSocket
	} else if socket == "" {
		return nil, errors.New("this command is for raftmq's systemd units and containers; run systemctl reload, or send SIGHUP to the process")
	}
	conn, err := net.DialTimeout("unix", socket, reloadTimeout)
	if err != nil {
		return nil, ErrNoReloadSocket
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(reloadTimeout))
	var answer reloadAnswer
	if err := json.NewDecoder(conn).Decode(&answer); err != nil {
		return nil, fmt.Errorf("the answer to the reload: %w", err)
	}
	if answer.Error != "" {
		return nil, fmt.Errorf("the previous configuration stays: %s", answer.Error)
	}
	return answer.Restart, nil
}
