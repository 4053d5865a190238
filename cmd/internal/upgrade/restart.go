package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/config"
)

// restarter stops a node and starts it again, or starts one that does not run.
type restarter interface {
	restart(ctx context.Context, n *node) error
}

// program restarts a node by a command of the user's.
type program struct{ words []string }

// newProgram reads the command. One without a place for the node would restart the same node each time.
func newProgram(line string) (*program, error) {
	words, err := command.SplitWords(line)
	if err != nil {
		return nil, command.Usagef("--with: %w", err)
	}
	if !slices.ContainsFunc(words, func(w string) bool { return strings.Contains(w, "{node}") || strings.Contains(w, "{host}") }) {
		return nil, command.Usagef("--with runs once for each node: put {host} or {node} where its address or name belongs, e.g. --with 'ssh {host} sudo systemctl restart raftmq-broker'")
	}
	return &program{words}, nil
}

// commandLine is the command for a node. Its name and host come from the cluster, and must not read as an option.
func (p *program) commandLine(n *node) ([]string, error) {
	if strings.HasPrefix(n.host, "-") || config.CheckForm("host", n.host) != nil || config.CheckForm("name", n.name) != nil {
		return nil, fmt.Errorf("%s at %q: the node name or host cannot be used in a command", n.name, n.host)
	}
	words := make([]string, len(p.words))
	for i, w := range p.words {
		words[i] = strings.NewReplacer("{node}", n.name, "{host}", n.host).Replace(w)
	}
	return words, nil
}

func (p *program) restart(ctx context.Context, n *node) error {
	words, err := p.commandLine(n)
	if err != nil {
		return err
	}
	said, err := command.RunProgram(ctx, words)
	switch {
	case err == nil:
		return nil
	case said == "":
		return fmt.Errorf("%s: %w", strings.Join(words, " "), err)
	}
	return fmt.Errorf("%s: %w\n%s", strings.Join(words, " "), err, said)
}

// localTimeout bounds the restart of a node on this machine, beside the time in which it lets its clients go.
const localTimeout = 2 * time.Minute

// local restarts the nodes of a dev cluster.
type local struct{ cluster *dev.Cluster }

// restart is not interrupted: the node would be left without a process.
func (l *local) restart(ctx context.Context, n *node) error {
	ctx, cancel := command.WithTimeout(context.WithoutCancel(ctx), l.cluster.Config.Linger+localTimeout)
	defer cancel()
	if l.cluster.Parent(n.name) != 0 {
		if _, err := l.cluster.Kill(ctx, n.name, syscall.SIGTERM); err != nil {
			return err
		}
	}
	return l.cluster.StartRecovered(ctx, n.name)
}

// openLocal opens a dev cluster whose nodes are to run binary, "" for this program.
func openLocal(dir, binary string, environ []string) (*local, error) {
	if dir == "" {
		dir = dev.DefaultDir
	}
	d, err := dev.Open(dir)
	if err != nil {
		return nil, command.Usagef("%w\nspecify a restart command with --with, or a dev cluster with --dir", err)
	}
	d.Environ = environ
	if binary != "" {
		if d.Program, err = filepath.Abs(binary); err != nil {
			return nil, err
		}
	}
	return &local{d}, nil
}

// versionOf asks a raftmq program for its version, as the admin port of a node would tell it.
func versionOf(ctx context.Context, binary string) (string, error) {
	out, err := exec.CommandContext(ctx, binary, "version", "-o", "json").Output()
	if err != nil {
		return "", command.Usagef("--binary %s: %w", binary, err)
	}
	var v struct{ Version, Commit string }
	if err := json.Unmarshal(out, &v); err != nil || v.Version == "" {
		return "", command.Usagef("--binary %s: not a raftmq binary", binary)
	}
	if v.Commit != "" && !strings.Contains(v.Version, "+") {
		return v.Version + "+" + v.Commit, nil
	}
	return v.Version, nil
}
