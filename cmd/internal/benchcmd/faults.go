package benchcmd

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/devctl"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
)

// faultTimeout bounds one fault.
const faultTimeout = 2 * time.Minute

// devFaults makes faults in a dev cluster. One goroutine makes them all.
type devFaults struct {
	dev   *dev.Cluster
	flags *faultFlags
	down  string // the node that was killed, stopped or paused last
}

func (d *devFaults) fault(int) *bench.Fault {
	return &bench.Fault{Name: d.flags.action + " " + d.flags.on, Do: func(ctx context.Context) (string, error) {
		ctx, cancel := command.WithTimeout(ctx, faultTimeout)
		defer cancel()
		if d.flags.action == "transfer" {
			return d.transfer(ctx)
		}
		id, err := devctl.Resolve(ctx, d.dev, d.flags.on, d.flags.group)
		if err != nil {
			return "", err
		}
		d.down = id
		return captured(ctx, func(cmd *cobra.Command) error {
			switch d.flags.action {
			case "crash":
				return devctl.Crash(cmd, d.dev, id)
			case "pause":
				return devctl.Kill(cmd, d.dev, id, osproc.Freeze)
			case "stop":
				return devctl.Kill(cmd, d.dev, id, syscall.SIGTERM)
			}
			return devctl.Kill(cmd, d.dev, id, syscall.SIGKILL)
		})
	}}
}

// heal lets the node go on that the last fault hit. A crashed one is started by its supervisor, and a transfer hits none.
func (d *devFaults) heal(int) *bench.Fault {
	name := map[string]string{"kill": "start", "stop": "start", "pause": "resume"}[d.flags.action]
	if name == "" {
		return nil
	}
	return &bench.Fault{Name: name, Do: func(ctx context.Context) (string, error) {
		ctx, cancel := command.WithTimeout(ctx, faultTimeout)
		defer cancel()
		if d.down == "" {
			return "", fmt.Errorf("no node is down")
		}
		id := d.down
		d.down = ""
		return captured(ctx, func(cmd *cobra.Command) error {
			if d.flags.action == "pause" {
				return devctl.Kill(cmd, d.dev, id, osproc.Resume)
			}
			return devctl.Start(ctx, cmd, d.dev, id)
		})
	}}
}

func (d *devFaults) transfer(ctx context.Context) (string, error) {
	s := d.dev.Status(ctx)
	leader := d.dev.Leader(s, d.flags.group)
	if leader == nil {
		return "", fmt.Errorf("no leader found")
	}
	group := leader.Group
	if group == "" {
		group = d.dev.Config.Brokers[0].Name
	}
	return "from " + leader.ID, d.dev.Credentials().Client(leader.Admin).Transfer(ctx, group, "")
}

// captured calls do with a command whose output is returned.
func captured(ctx context.Context, do func(*cobra.Command) error) (string, error) {
	var out bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetOut(&out)
	err := do(cmd)
	return strings.TrimSpace(out.String()), err
}

// commandFault makes faults by running commands in turn.
func commandFault(commands []string) func(n int) *bench.Fault {
	return func(n int) *bench.Fault {
		if len(commands) == 0 {
			return nil
		}
		line := commands[n%len(commands)]
		return &bench.Fault{Name: line, Do: func(ctx context.Context) (string, error) {
			ctx, cancel := command.WithTimeout(ctx, faultTimeout)
			defer cancel()
			words, err := command.SplitWords(line)
			if err != nil {
				return "", err
			}
			return command.RunProgram(ctx, words)
		}}
	}
}
