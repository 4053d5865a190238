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

// Reloaded is the outcome of a reload.
type Reloaded struct {
	Restart []string `json:"restart"` // the keys that have changed since the start, and need a restart
	Changed []string `json:"changed"` // since the last reload; nil if the process does not say, as before 0.12
}

type reloadAnswer struct {
	Reloaded
	Error string `json:"error"`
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
		changed, restart, err := r.reload()
		answer := reloadAnswer{Reloaded: Reloaded{Restart: restart, Changed: append([]string{}, changed...)}}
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

// Reload has the process of the calling systemd unit or container reload.
func Reload(environ []string) (Reloaded, error) {
	socket := reloadSocket(environ)
	if socket == "" && invocation.EnvValue(environ, "MAINPID") != "" {
		return Reloaded{}, ErrNoReloadSocket
	} else if socket == "" {
		return Reloaded{}, errors.New("this command is for raftmq's systemd units and containers; run systemctl reload, or send SIGHUP to the process")
	}
	conn, err := net.DialTimeout("unix", socket, reloadTimeout)
	if err != nil {
		return Reloaded{}, ErrNoReloadSocket
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(reloadTimeout))
	var answer reloadAnswer
	if err := json.NewDecoder(conn).Decode(&answer); err != nil {
		return Reloaded{}, fmt.Errorf("the answer to the reload: %w", err)
	}
	if answer.Error != "" {
		return Reloaded{}, fmt.Errorf("the previous configuration stays: %s", answer.Error)
	}
	return answer.Reloaded, nil
}
