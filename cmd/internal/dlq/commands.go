package dlq

import (
	"bufio"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	view "github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/when"
)

// New returns the command with all others of this package below it.
func New(env command.Environment) *cobra.Command {
	return command.Group("dlq", "List, export, resend and purge dead letters", `  raftmq dlq list billing --since 2h
  raftmq dlq export billing -o csv >dead.csv
  raftmq dlq resend billing --dry-run`,
		newList(env), newExport(env), newResend(env), newPurge(env))
}

// flags are those of all commands here.
type flags struct {
	command.Client
	filter deadletter.Filter
	since  string
	only   string // --broker, if the reader applies it instead of the client
}

func (f *flags) add(cmd *cobra.Command, env command.Environment) {
	f.Client.Add(cmd, env)
	f.AddBroker(cmd)
	cmd.ValidArgsFunction = f.CompleteGroups()
	cmd.Flags().StringVar(&f.filter.Key, "key", "", "only messages with this `KEY` or message ID")
	cmd.Flags().StringVar(&f.filter.Topic, "topic", "", "only messages originally sent to this `TOPIC`")
	f.CompleteTopicFlag(cmd, "topic")
	cmd.Flags().StringVar(&f.since, "since", "", "only messages dead-lettered at or after this `TIME`, e.g. 2h or \"2026-01-31 14:00\"")
}

// with calls do with a reader of the group's dead letters, until it is interrupted. --timeout bounds each question to
// the cluster.
func (f *flags) with(cmd *cobra.Command, group string, do func(ctx context.Context, r deadletter.Reader) error) error {
	if f.since != "" {
		since, err := when.Parse(f.since, time.Now())
		if err != nil {
			return command.Usagef("--since: %w", err)
		}
		f.filter.Since = since
		command.WarnOfFuture(cmd, since)
	}
	ctx, cancel := invocation.WithSignals(cmd.Context())
	defer cancel()
	return f.Connect(func(c *client.Client) error {
		err := do(ctx, deadletter.Reader{Client: c, Group: group, Filter: f.filter, Timeout: f.Timeout})
		if err == nil && f.only == "" {
			command.NoteAbsent(ctx, cmd, c)
		}
		return err
	})
}

// print hands every dead letter to write, whose output is w. What is written reaches the file after each answer of a
// broker.
func print(ctx context.Context, r deadletter.Reader, w *bufio.Writer, write func(*deadletter.Letter) error) (count int, err error) {
	err = r.Read(ctx, func(all []deadletter.Found) error {
		for i := range all {
			if err := write(&all[i].Letter); err != nil {
				return err
			}
			count++
		}
		return w.Flush()
	})
	if flushed := w.Flush(); err == nil {
		err = flushed
	}
	return count, err
}

func newList(env command.Environment) *cobra.Command {
	var f flags
	var output command.Output
	var most int
	cmd := &cobra.Command{
		Use:   "list GROUP",
		Short: "List the dead letters of a consumer group",
		Long: `List the dead letters of a consumer group, oldest first within each queue. With -o json each line is an object
that contains the whole message.

RESENT shows where raftmq dlq resend has sent a dead letter: to the consumer group, to the topic, or both. It shows ? if
the destination cannot be searched. raftmq dlq export does not search, and is faster for many dead letters.`,
		Example: "  raftmq dlq list billing\n  raftmq dlq list billing --since 1d --topic orders\n  raftmq dlq list billing --key 4711 -o json",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := output.Check(); err != nil {
				return err
			}
			return f.with(cmd, args[0], func(ctx context.Context, r deadletter.Reader) error {
				history := &deadletter.History{Reader: r}
				count, err := list(ctx, history, cmd.OutOrStdout(), output.Format == "table", most)
				if failed := history.Err(); err == nil && failed != nil {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\n", command.Readable(failed.Error()))
				}
				if err == nil && count == 0 {
					fmt.Fprintf(cmd.ErrOrStderr(), "%s has no dead letters%s\n", args[0], f.ofThose())
				}
				return err
			})
		},
	}

	f.add(cmd, env)
	output.Add(cmd)
	cmd.Flags().IntVar(&most, "count", 0, "stop after `N` dead letters")
	return cmd
}

// ofThose reminds of a filter that left out everything.
func (f *flags) ofThose() string {
	if f.filter.Key == "" && f.filter.Topic == "" && f.filter.Since.IsZero() {
		return ""
	}
	return " that match the filters"
}

func newExport(env command.Environment) *cobra.Command {
	var f flags
	var format string
	var mark bool
	cmd := &cobra.Command{
		Use:   "export GROUP",
		Short: "Export the dead letters of a consumer group as JSON lines or CSV",
		Long: `Write the dead letters of a consumer group to standard output, as one JSON object per line (-o json) or as CSV
(-o csv).

The encoding field describes the body: text, base64 for binary data, or raw for a base64 body with an unknown
compression. In CSV, a cell that a spreadsheet would treat as a formula is prefixed with an apostrophe.
raftmq topic produce --input json or --input csv sends the output again.`,
		Example: "  raftmq dlq export billing >dead.jsonl\n  raftmq dlq export billing -o csv --bom >dead.csv",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if format != "json" && format != "csv" {
				return command.Usagef("--output %s: use json or csv", format)
			}
			if mark && format != "csv" {
				return command.Usagef("--bom requires -o csv")
			}

			return f.with(cmd, args[0], func(ctx context.Context, r deadletter.Reader) error {
				out := bufio.NewWriter(cmd.OutOrStdout())
				write := func(l *deadletter.Letter) error { return msgformat.NewEncoder(out).Encode(l) }
				if format == "csv" {
					write = func(l *deadletter.Letter) error { return view.CommandTable.WriteRow(out, l) }
					if err := view.CommandTable.WriteHeader(out, mark); err != nil {
						return err
					}
				}
				count, err := print(ctx, r, out, write)
				if err != nil {
					return fmt.Errorf("the export stopped after %d dead letters: %w", count, err)
				}
				fmt.Fprintf(cmd.ErrOrStderr(), "%d dead letters\n", count)
				return nil
			})
		},
	}

	f.add(cmd, env)
	cmd.Flags().StringVarP(&format, "output", "o", "json", "output `FORMAT`: json or csv")
	command.CompleteFlag(cmd, "output", "json", "csv")
	cmd.Flags().BoolVar(&mark, "bom", false, "start with a byte-order mark, so that spreadsheets detect UTF-8")
	return cmd
}
