package benchcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
)

// cleanUpTimeout outlasts a fail-over, and the overload that an interrupted trial leaves behind.
const cleanUpTimeout = 30 * time.Second

var (
	sideLetters   = [2]string{"A", "B"}
	versusWriters = map[string]func(*bench.Versus, io.Writer) error{
		"html": (*bench.Versus).WriteHTML, "json": (*bench.Versus).WriteJSON, "table": (*bench.Versus).WriteTable,
	}
)

type versusFlags struct {
	env               command.Environment
	clients           [2]command.Client
	clusters          [2]string
	settings          bench.VersusSettings
	slo, size, output string
	files             []string
	quiet             bool
}

func newBenchVersus(env command.Environment) *cobra.Command {
	f := &versusFlags{env: env}
	cmd := &cobra.Command{
		Use:   "versus A B",
		Short: "Compare two running clusters and write a report",
		Long: `Measure two raftmq or Apache RocketMQ clusters in alternating rounds: their capacity with consumers, their
latency against load and over time, and a backlog that is drained beside live traffic. Each cluster is first
warmed up until its rate is steady. A difference within the spread of the rounds is reported as no difference.

A and B are each a context, a cluster file, the directory of a dev cluster, or NameServer addresses.

The comparison loads both clusters to their limits, and takes about 20 minutes. It deletes its topics and
consumer groups at the end, also after Ctrl-C. The exit code is 1 if a message is lost, or if neither cluster
meets --slo.`,
		Example: `  raftmq bench versus 10.0.0.1:9876 cluster.hcl
  raftmq bench versus old new --size 4KiB --slo p99=20ms --out report.html --out report.json
  raftmq bench versus 10.0.0.1:9876 new --a-access-key admin --a-secret-key-file old.password`,
		Args: command.Usage(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, names []string) error { return f.run(cmd, names) },
	}

	flags, s := cmd.Flags(), &f.settings
	for i, letter := range sideLetters {
		f.clients[i].AddSide(cmd, env, letter)
		flags.StringVar(&f.clusters[i], strings.ToLower(letter)+"-cluster", "", "`CLUSTER` to measure at the NameServers of "+letter+" (default: all)")
	}
	flags.StringVar(&f.slo, "slo", endToEndSLO, "end-to-end latency `LIMIT` that a cluster must meet at its capacity")
	flags.StringVarP(&f.size, "size", "s", "1KiB", "message body `SIZE`")
	flags.IntVar(&s.Queues, "queues", 8, "queues per broker group")
	flags.IntVar(&s.Rounds, "rounds", 5, "number of rounds; a verdict needs at least 3")
	flags.DurationVar(&s.Trial.Duration, "duration", 5*time.Second, "length of the measurement at one rate")
	flags.DurationVar(&s.WarmUpMax.Duration, "warmup-max", 5*time.Minute, "longest warm-up of a cluster whose rate does not become steady")
	flags.DurationVar(&s.Timeout.Duration, "timeout", 3*time.Second, "timeout of each request")
	flags.Int64Var(&s.Backlog, "backlog", 0, "drain a backlog of `N` messages (default: six times --duration at the lower capacity)")
	flags.StringVarP(&f.output, "output", "o", "table", "output `FORMAT`: table, json, html")
	command.CompleteFlag(cmd, "output", "table", "json", "html")
	flags.StringArrayVar(&f.files, "out", nil, "write the report to `FILE`: .html, .json or .txt; may be repeated (default: versus-TIME.html)")
	flags.BoolVar(&f.quiet, "no-progress", false, "do not show progress")
	return cmd
}

func (f *versusFlags) run(cmd *cobra.Command, names []string) (err error) {
	started := time.Now().UTC().Truncate(time.Second)
	if len(f.files) == 0 {
		f.files = []string{"versus-" + started.Format("20060102T150405Z") + ".html"}
	}
	if err := f.parse(); err != nil {
		return err
	}

	v := &bench.Versus{
		Command:     append([]string{"raftmq"}, f.env.Args[1:]...),
		Started:     started,
		Settings:    f.settings,
		Environment: bench.DescribeHost("", invocation.Version()),
	}
	for i, name := range names {
		v.Sides[i] = &bench.Side{Letter: sideLetters[i], Name: name}
		if v.Sides[i].Target, err = f.reach(cmd, i, name); err != nil {
			return fmt.Errorf("cluster %s: %w", sideLetters[i], err)
		}
	}
	if !f.quiet {
		v.OnProgress = func(line string) {
			fmt.Fprintf(cmd.ErrOrStderr(), "%6v  %s\n", time.Since(started).Round(time.Second), line)
		}
	}

	defer collectRarely(f.env.Environ)()
	ctx, cancel := command.WhileWritable(cmd.Context())
	defer cancel()
	context.AfterFunc(ctx, cancel) // a second interrupt ends the process
	if err = v.Do(ctx); client.IsUnauthorized(err) {
		err = fmt.Errorf("%w\neach cluster needs a user who may create and delete topics and consumer groups: use a context, or --a-access-key and --b-access-key", err)
	}

	if len(v.Results()) > 0 {
		err = errors.Join(err, f.write(cmd, v))
	} else if err == nil {
		err = errors.New("interrupted before both clusters were measured")
	}
	if !f.quiet {
		v.OnProgress("deleting the topics and consumer groups of the comparison")
	}
	for i, side := range v.Sides {
		err = errors.Join(err, cleanUp(context.WithoutCancel(ctx), &f.clients[i], side))
	}
	return err
}

// parse completes the settings, and refuses what would fail only after the measurements.
func (f *versusFlags) parse() (err error) {
	if f.settings.SLO, err = bench.ParseSLO(f.slo); err != nil {
		return command.Usagef("--slo: %w", err)
	}
	if f.settings.Size, err = parseSize(f.size); err != nil {
		return command.Usagef("--size: %w", err)
	}
	if err := f.settings.Validate(); err != nil {
		return command.Usagef("%w", err)
	}
	if versusWriters[f.output] == nil {
		return command.Usagef("--output %s: use table, json or html", f.output)
	}
	for _, file := range f.files {
		if versusWriters[benchFormat(file)] == nil {
			return command.Usagef("--out %s: the extension must be .html, .json or .txt", file)
		}
		probe, err := os.CreateTemp(filepath.Dir(file), ".raftmq-bench-")
		if err != nil {
			return command.Usagef("--out %s cannot be written: %w", file, errors.Unwrap(err))
		}
		probe.Close()
		os.Remove(probe.Name())
	}
	return nil
}

// reach returns the target of a side once its NameServer has named the leaders.
func (f *versusFlags) reach(cmd *cobra.Command, side int, name string) (bench.Target, error) {
	flags, cluster := &f.clients[side], f.clusters[side]
	if err := flags.UseSide(name); err != nil {
		return bench.Target{}, err
	}
	err := flags.With(cmd, func(ctx context.Context, c *client.Client) error {
		return client.Insist(ctx, func() error {
			_, err := c.Admin().Leaders(ctx, cluster)
			return err
		})
	})
	if err != nil {
		return bench.Target{}, err
	}
	return targetOf(flags, cluster)
}

func (f *versusFlags) write(cmd *cobra.Command, v *bench.Versus) error {
	failures := versusWriters[f.output](v, cmd.OutOrStdout())
	for _, file := range f.files {
		var content bytes.Buffer
		err := errors.Join(versusWriters[benchFormat(file)](v, &content), os.WriteFile(file, content.Bytes(), 0o666))
		failures = errors.Join(failures, err)
		if err == nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "written: %s\n", file)
		}
	}
	return failures
}

// cleanUp deletes what a comparison has created on one side.
func cleanUp(ctx context.Context, flags *command.Client, side *bench.Side) error {
	side.AwaitLongPolls(ctx)
	wasSetUp := len(side.Brokers) > 0
	live, backlog := side.Topics()
	created := leftovers{Topics: []string{live, backlog}, Groups: []string{side.Group()}}
	err := flags.Connect(func(c *client.Client) error { return created.remove(ctx, c, side.Target.Cluster, cleanUpTimeout) })
	if err == nil || (!wasSetUp && client.IsUnauthorized(err)) { // that user could not create anything either
		return nil
	}
	return fmt.Errorf("cleaning up %s: %w\nraftmq bench clean deletes what is left", side.Title(), err)
}
