package benchcmd

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/devctl"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
)

// faultFlags say what is done to a cluster, and when.
type faultFlags struct {
	dev               devctl.Flags
	group             string
	action, on        string
	at, every, heal   time.Duration
	times             int
	commands, healing []string
}

var faultActions = []string{"kill", "crash", "pause", "stop", "transfer"}

func (f *faultFlags) add(cmd *cobra.Command, env command.Environment) {
	f.dev.Add(cmd, env)
	flags := cmd.Flags()
	flags.StringVar(&f.group, "group", "", "broker `GROUP` in which to inject faults (default: the first)")
	flags.StringVar(&f.action, "action", "kill", "fault to inject: kill (SIGKILL), crash (SIGKILL, restarted by the supervisor), pause (SIGSTOP), stop (SIGTERM) or transfer (leadership)")
	flags.StringVar(&f.on, "on", "leader", "target of the fault: leader, follower or a `NODE`")
	flags.DurationVar(&f.at, "at", 8*time.Second, "time of the first fault, from the start of the run")
	flags.DurationVar(&f.every, "every", 20*time.Second, "interval between faults, if --times is more than 1")
	flags.IntVar(&f.times, "times", 1, "number of faults")
	flags.DurationVar(&f.heal, "heal-after", 10*time.Second, "restart or resume the node this long after a kill, stop or pause; 0 means never")
	flags.StringArrayVar(&f.commands, "fault-command", nil, "`COMMAND` that injects the fault instead of --action, run without a shell; several are used in turn")
	flags.StringArrayVar(&f.healing, "heal-command", nil, "`COMMAND` to run --heal-after after each fault, without a shell; several are used in turn")
	command.CompleteFlag(cmd, "action", faultActions...)
}

// check refuses what makes no sense.
func (f *faultFlags) check() error {
	switch {
	case !slices.Contains(faultActions, f.action):
		return command.Usagef("--action %s: use one of %v", f.action, faultActions)
	case f.times < 1 || f.times > 1000:
		return command.Usagef("--times %d: use 1 to 1000", f.times)
	case f.at < 0 || f.heal < 0:
		return command.Usagef("--at and --heal-after cannot be negative")
	case f.times > 1 && f.every <= f.heal:
		return command.Usagef("--every %v must be longer than --heal-after %v", f.every, f.heal)
	case len(f.healing) > 0 && len(f.commands) == 0:
		return command.Usagef("--heal-command requires --fault-command")
	}
	for _, c := range append(slices.Clone(f.commands), f.healing...) {
		if _, err := command.SplitWords(c); err != nil {
			return command.Usagef("%w", err)
		}
	}
	return nil
}

// faults are the faults in the order of their times, and the NameServer of the dev cluster if they are made there.
func (f *faultFlags) faults() (faults []bench.Fault, namesrv string, err error) {
	if err := f.check(); err != nil {
		return nil, "", err
	}
	if len(f.commands) > 0 {
		return f.schedule(commandFault(f.commands), commandFault(f.healing)), "", nil
	}
	d, err := f.dev.Open()
	if err != nil {
		return nil, "", fmt.Errorf("%w; or use --fault-command", err)
	}
	if err := osproc.CheckSignal(osproc.Freeze); err != nil && f.action == "pause" {
		return nil, "", command.Usagef("--action pause: %v; use kill", err)
	}
	if f.action == "crash" && !d.Supervise {
		return nil, "", command.Usagef("--action crash: this cluster runs without supervisors; use kill")
	}
	if f.on != "leader" && f.on != "follower" {
		if err := devctl.CheckID(d, f.on); err != nil {
			return nil, "", err
		}
	}
	maker := &devFaults{dev: d, flags: f}
	return f.schedule(maker.fault, maker.heal), d.Namesrv(), nil
}

// schedule makes faults and their healing; a maker may return nil for none. The healing of a fault follows its beginning.
func (f *faultFlags) schedule(fault, heal func(n int) *bench.Fault) []bench.Fault {
	var out []bench.Fault
	for n := range f.times {
		at := f.at + time.Duration(n)*f.every
		if x := fault(n); x != nil {
			x.At = at
			out = append(out, *x)
		}
		if x := heal(n); x != nil && f.heal > 0 {
			x.At, x.Heals = at+f.heal, true
			out = append(out, *x)
		}
	}
	return out
}

// last is when the last fault is made.
func (f *faultFlags) last() time.Duration { return f.at + time.Duration(f.times-1)*f.every }

// length is how long a run has to be for all faults to be made and their effects to be seen.
func (f *faultFlags) length() time.Duration {
	return max(30*time.Second, f.last()+f.heal+10*time.Second)
}

func newBenchFailover(env command.Environment) *cobra.Command {
	f := &benchFlags{}
	var faults faultFlags
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Measure downtime and message loss during a fail-over",
		Long: `Send numbered messages, retrying each until it is acknowledged, inject faults during the run, and then read
everything back. The report shows the longest pause of any queue, for sends and for delivery, and the number of
lost, duplicated and reordered messages.

Faults are injected into the nodes of a dev cluster (--dir) or by your own --fault-command. The exit code is 1
if an acknowledged message is lost, at the wrong offset or out of order.`,
		Example: `  raftmq bench failover --dir ./raftmq-dev
  raftmq bench failover --action pause --times 3 --out failover.html
  raftmq bench failover -n 10.0.0.1:9876 --fault-command "ssh n0 systemctl kill -s KILL raftmq" --heal-command "ssh n0 systemctl start raftmq"`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			made, namesrv, err := faults.faults()
			if err != nil {
				return err
			}
			switch f.useDev(faults.dev.Dir, namesrv); {
			case f.duration == 0:
				f.duration = faults.length()
			case f.warmup+f.duration <= faults.last():
				return command.Usagef("--duration %v ends before the last fault at %v; increase --duration", f.duration, faults.last())
			}
			settings, err := f.settings(bench.Failover)
			if err != nil {
				return err
			}
			runs := plan(settings)
			for i := range runs {
				runs[i].faults = made
			}
			return f.run(cmd, runs)
		},
	}
	f.add(cmd, env, bench.Failover)
	faults.add(cmd, env)
	return cmd
}

// useDev takes NameServer and disk of a dev cluster where the flags name no other.
func (f *benchFlags) useDev(dir, namesrv string) {
	if namesrv == "" {
		return
	}
	if f.client.Namesrv == "" && !f.client.HasFile() {
		f.client.Namesrv = namesrv
		f.client.UseDev(dir)
	}
	if f.probeDir == "" {
		f.probeDir = dir
	}
}
