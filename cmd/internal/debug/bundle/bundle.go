package bundle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

const suffix = ".tar.gz"

type bundleCommand struct {
	env    command.Environment
	admin  command.Admin
	output command.Output
	logs   []string
}

// New returns raftmq debug bundle.
func New(env command.Environment) *cobra.Command {
	o := &bundleCommand{env: env}
	cmd := &cobra.Command{
		Use:   "bundle [FILE]",
		Short: "Collect diagnostics for a bug report, with secrets masked",
		Long: `Write a .tar.gz archive with versions, the effective configuration, the status of every member, metrics,
goroutine stacks, information about this machine, the names and sizes of local data files, and the last part
of each log (those of a dev cluster, and each --log).

The archive contains topic names and addresses, but no messages. Secrets, tokens and passwords are masked.

Unreachable nodes are skipped and reported, so the command also works when the cluster is down. It lists the
collected files; review them before you share the archive.`,
		Example: `  raftmq debug bundle --dir ./raftmq-dev
  journalctl -u 'raftmq*' --since -2h > broker.log; raftmq debug bundle -c cluster.hcl --log broker.log`,
		Args: command.Usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			if name == "" {
				name = "raftmq-bundle-" + time.Now().UTC().Format("20060102T150405Z") + suffix
			}
			return o.run(cmd, name)
		},
	}

	o.admin.Add(cmd, env)
	cmd.Flags().StringArrayVar(&o.logs, "log", nil, "log `FILE` of a node to include; may be repeated")
	cmd.MarkFlagFilename("log")
	o.output.Add(cmd)
	return cmd
}

func (o *bundleCommand) run(cmd *cobra.Command, name string) error {
	if err := o.output.Check(); err != nil {
		return err
	}
	logs := logEnds(o.logs)
	for _, l := range logs { // they were asked for, unlike those that are found
		if l.err != nil {
			return command.Usagef("--log: %w", l.err)
		}
	}
	f, err := vfs.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if errors.Is(err, os.ErrExist) {
		return command.Usagef("%s exists; choose another name or remove it", name)
	}
	if err != nil {
		return err
	}
	ctx, stop := invocation.WithSignals(cmd.Context()) // nothing half-made stays
	defer stop()
	cmd.SetContext(ctx)
	a := newArchive(f, strings.TrimSuffix(filepath.Base(name), suffix), time.Now())
	o.gather(cmd, a, logs)
	if err := errors.Join(context.Cause(ctx), a.close(), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", name, err), os.Remove(name))
	}
	return o.print(cmd, name, a)
}

// gather adds all parts. The secrets come first, so that they are known.
func (o *bundleCommand) gather(cmd *cobra.Command, a *archive, logs []logEnd) {
	file, data, found := o.places(a)
	a.learnEnvironment(o.env.Environ)
	token, err := o.admin.Token()
	if err != nil {
		a.lack("token", err)
	}
	a.learn(token)
	if credentials, err := o.admin.Credentials(); err == nil {
		a.learn(credentials.Token)
		a.learn(credentials.Password)
	}

	var c *config.Config
	if file != "" {
		a.learnFile(file)
		c = addConfiguration(a, file, o.env.Environ)
	}

	addProgram(a)
	addEnvironment(a, o.env.Environ)
	if f, err := o.admin.Look(cmd); err != nil {
		a.add("cluster.json", "", err)
	} else {
		addCluster(cmd.Context(), a, f)
	}
	addMachine(a)
	if data == "" && c != nil {
		data = c.DataDir
	}
	if data != "" {
		addDisk(a, data)
	}
	addLogs(a, append(logEnds(found), logs...))
	a.add("missing.txt", strings.Join(a.missing, "\n"), nil)
}

// places are the cluster file, the directory of the data and the logs, as far as they are known.
func (o *bundleCommand) places(a *archive) (file, data string, logs []string) {
	if o.admin.Settings.File != "" {
		return o.admin.Settings.File, "", nil
	}
	if named, _ := o.admin.Context(); named.Name != "" || o.admin.Namesrv != "" { // Look reports the error
		return "", "", nil
	}
	dir := o.admin.Dir
	if dir == "" {
		dir = dev.DefaultDir
	}
	d, err := dev.Find(dir)
	if err != nil {
		if o.admin.Dir != "" {
			a.lack("dev cluster", err)
		}
		return "", "", nil
	}
	logs, _ = filepath.Glob(d.Path("log", "*.log")) // its pattern is right
	return d.ConfigFile, d.Dir, logs
}

func (o *bundleCommand) print(cmd *cobra.Command, name string, a *archive) error {
	v := struct {
		File    string   `json:"file"`
		Parts   []part   `json:"parts"`
		Missing []string `json:"missing"`
	}{name, a.parts, append([]string{}, a.missing...)}
	return o.output.Print(cmd, v, func() {
		rows := [][]string{{"FILE", "BYTES"}}
		for _, p := range a.parts {
			rows = append(rows, []string{p.Name, strconv.Itoa(p.Bytes)})
		}
		out := cmd.OutOrStdout()
		command.Table(out, rows)
		for _, m := range a.missing {
			for line := range strings.SplitSeq("not included: "+command.Readable(m), "\n") {
				fmt.Fprintln(out, command.Plain(line))
			}
		}
		fmt.Fprintf(out, "\nwrote %s; review its contents before you share it\n", name)
	})
}
