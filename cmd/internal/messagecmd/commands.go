package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/admin/msgtrace"
)

// New returns the family of commands.
func New(env command.Environment) *cobra.Command {
	return command.Group("message", "Find or trace a message, or redeliver it to one consumer group",
		"  raftmq message trace 4711 --topic orders\n  raftmq message redeliver 4711 --group billing", newSearch(env), newTrace(env), newRedeliver(env))
}

type flags struct {
	command.Client
	output command.Output
	topic  string
}

func (f *flags) add(cmd *cobra.Command, env command.Environment) {
	f.Client.Add(cmd, env)
	f.output.Add(cmd)
	cmd.Args, cmd.ValidArgsFunction = command.Usage(cobra.ExactArgs(1)), cobra.NoFileCompletions
	cmd.Flags().StringVar(&f.topic, "topic", "", "only messages that were sent to this `TOPIC` (default: all topics)")
	f.CompleteTopicFlag(cmd, "topic")
}

// with calls do with a client, and explains a message that was not found.
func (f *flags) with(cmd *cobra.Command, key string, do func(ctx context.Context, c *client.Client, key string) error) error {
	if key = strings.TrimSpace(key); key == "" {
		return command.Usagef("the message ID or key is empty")
	}
	if err := f.output.Check(); err != nil {
		return err
	}
	return f.Connect(func(c *client.Client) error {
		err := do(cmd.Context(), c, key)
		if !errors.Is(err, msgtrace.ErrNotFound) {
			return err
		}
		var missing error
		if f.topic != "" {
			_, missing = c.Route(cmd.Context(), f.topic)
		}
		return cmp.Or(missing, fmt.Errorf("%w: %s; it may have expired, or be in a topic that you may not read", err, key))
	})
}

func newTrace(env command.Environment) *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:   "trace ID|KEY",
		Short: "Show what happened to a message, from the send to each consumer group",
		Long: `Show when a message was sent, scheduled, committed and stored, each consumer group's failed attempts and dead
letter, and its present status in each consumer group. Clients need no trace setting.

A key shows the newest 20 messages that have it. The attempts of pop and gRPC consumers are counted, but have
no times. If a broker group cannot be searched, the command prints what it found and fails.`,
		Example: "  raftmq message trace 7F00000100002A9F0000000000001C2E\n  raftmq message trace 4711 --topic orders -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.with(cmd, args[0], func(ctx context.Context, c *client.Client, key string) error {
				sources, err := msgtrace.Sources(ctx, c, f.Timeout)
				if err != nil {
					return err
				}
				found, err := msgtrace.Find(ctx, sources, key, f.topic)
				if err == nil {
					err = f.output.Print(cmd, found, func() { printTraces(cmd.OutOrStdout(), found) })
				}
				if err == nil && len(found.Incomplete) > 0 {
					return command.Unhealthyf("the trace may be incomplete: %s", strings.Join(found.Incomplete, "\n"))
				}
				return err
			})
		},
	}

	f.add(cmd, env)
	return cmd
}

func newRedeliver(env command.Environment) *cobra.Command {
	var f flags
	var group string
	cmd := &cobra.Command{
		Use:   "redeliver ID|KEY",
		Short: "Deliver a message again to one consumer group",
		Long: `Put a copy of one message into the retry topic of a consumer group. It keeps its ID, and gets as many retries
as a new message. Offsets and other consumer groups are not affected. Each run delivers another copy.`,
		Example: "  raftmq message redeliver 4711 --topic orders --group billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			if group == "" {
				return command.Usagef("missing flag --group")
			}
			return f.with(cmd, args[0], func(ctx context.Context, c *client.Client, key string) error {
				m, err := msgtrace.Redelivery{Key: key, Topic: f.topic, Group: group, Timeout: f.Timeout}.Run(ctx, c)
				if err != nil {
					return err
				}
				done := deadletter.Summary{Topic: m.Topic, ID: m.ID}
				if err := done.Audit(ctx, deadletter.Reader{Client: c, Group: group, Timeout: f.Timeout}); err != nil {
					fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
				}
				return f.output.Print(cmd, m, func() {
					fmt.Fprintf(cmd.OutOrStdout(), "message %s of topic %s will be redelivered to %s\n", command.Plain(m.ID), m.Topic, group)
				})
			})
		},
	}

	f.add(cmd, env)
	cmd.Flags().StringVar(&group, "group", "", "consumer `GROUP` that receives the message (required)")
	return cmd
}
