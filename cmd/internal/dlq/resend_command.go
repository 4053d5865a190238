package dlq

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
)

// outcome is what resend did.
type outcome struct {
	Sent   int64 `json:"sent"`   // or, in a dry run, would be
	Before int64 `json:"before"` // that an earlier run had sent
	DryRun bool  `json:"dry_run,omitempty"`
}

func newResend(env command.Environment) *cobra.Command {
	var f flags
	var output command.Output
	var to string
	var s deadletter.Resender
	cmd := &cobra.Command{
		Use:   "resend GROUP",
		Short: "Resend dead letters to their consumer group or original topic",
		Long: `Resend dead letters with their body, keys, tag, message ID and properties. --to group delivers them only to
the consumer group, through its retry topic. --to topic sends them to the original topic, where every
subscribed consumer group receives them. They get as many retries as a new message.

Each resent message has a DEAD_LETTER property that identifies its dead letter. The command skips dead letters
that were already resent, so it is safe to repeat; --again sends them anyway.`,
		Example: `  raftmq dlq resend billing --dry-run
  raftmq dlq resend billing --since 2h --topic orders
  raftmq dlq resend billing --key 4711 --to topic`,
		Args: command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if to != "group" && to != "topic" {
				return command.Usagef("--to %s: use group or topic", to)
			}
			if err := output.Check(); err != nil {
				return err
			}
			s.ToTopic = to == "topic"
			if s.ToTopic { // the queue of a key may be in another broker group than its dead letter
				f.only = f.TakeBroker()
			}

			return f.with(cmd, args[0], func(ctx context.Context, r deadletter.Reader) error {
				if err := r.LimitTo(ctx, f.only); err != nil {
					return err
				}
				s.Reader = r
				err := s.Check(ctx)
				if err == nil {
					err = report(ctx, &s, cmd, &output)
				}
				if errors.Is(err, deadletter.ErrOrderly) {
					return command.Usagef("%w; add --to topic", err)
				}
				return err
			})
		},
	}

	f.add(cmd, env)
	output.Add(cmd)
	cmd.Flags().StringVar(&to, "to", "group", "`WHO` receives them: group (only this consumer group) or topic (all subscribers)")
	command.CompleteFlag(cmd, "to", "group", "topic")
	cmd.Flags().BoolVar(&s.Dry, "dry-run", false, "list the dead letters without sending them")
	cmd.Flags().BoolVar(&s.Again, "again", false, "also send dead letters that were already resent")
	return cmd
}

// report runs s and says what it did.
func report(ctx context.Context, s *deadletter.Resender, cmd *cobra.Command, output *command.Output) error {
	show := func(*deadletter.Letter) error { return nil }
	out := bufio.NewWriter(cmd.OutOrStdout())
	table := newLetterTable(cmd.OutOrStdout(), out, "%-19s  %-24s  %-12s  %-20s  %5s  %s\n", [][]string{{"DIED", "TOPIC", "TAG", "KEYS", "TRIES", "BODY"}})
	if s.Dry && output.Format == "table" {
		show = func(l *deadletter.Letter) error { return table.add(l) }
	}

	err := s.Run(ctx, show)
	table.endPage()
	out.Flush()

	o := outcome{DryRun: s.Dry}
	o.Sent, o.Before = s.Sent()
	if done := (deadletter.Summary{Count: o.Sent, ToTopic: s.ToTopic}); o.Sent > 0 && !s.Dry {
		if err := done.Audit(ctx, s.Reader); err != nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
		}
	}
	if errors.Is(err, deadletter.ErrOrderly) {
		return err
	}
	if err != nil {
		return unfinished(s, o.Sent, err)
	}

	return output.Print(cmd, o, func() {
		verb := "sent"
		if s.Dry {
			verb = "would be sent"
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%d dead letters %s", o.Sent, verb)
		if o.Before > 0 {
			fmt.Fprintf(cmd.OutOrStdout(), ", %d were sent before (--again sends them once more)", o.Before)
		}
		fmt.Fprintln(cmd.OutOrStdout())
	})
}

// unfinished says how to go on after an error.
func unfinished(s *deadletter.Resender, sent int64, err error) error {
	switch {
	case s.Dry:
		return err
	case s.Again && sent > 0:
		return fmt.Errorf("%w\n%d were sent, and would be sent twice by the same command; send the others with --key", err, sent)
	}
	return fmt.Errorf("%w\n%d were sent; run the command again for the rest; it skips those already sent", err, sent)
}
