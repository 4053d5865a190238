package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
)

func newReset(env command.Environment) *cobra.Command {
	var f flags
	var to, queue string
	var scope admin.Scope
	var dry, create bool
	cmd := &cobra.Command{
		Use:   "reset GROUP --to WHERE",
		Short: "Reset a consumer group's offsets to a time, an offset, the start or the end",
		Long: `Reset a consumer group's offsets, whether or not its clients are running. WHERE is first, last, an offset or a
time. With a time, the consumer group resumes at the first message stored at or after it. A time without a
zone uses the shell's time zone (TZ). Queues that do not contain the given offset are not changed.

Moving an offset back delivers messages again; moving it forward skips them. The output shows the previous
offsets. With --topic, a consumer group that does not exist is created, so that its first client starts there.
On a terminal the command asks first, and with --create=false it fails instead.
earliest and latest mean the same as first and last.

--to skipped goes back to the first message of each queue that one client skipped although another subscribed
to it. Broadcasting clients are reset if they are connected; raftmq group describe names those yet to follow.

--topic also takes one lite topic, as PARENT/NAME, or one light queue, as %LMQ%NAME. Their parent topic stands
for all of them that the consumer group reads.`,
		Example: `  raftmq group reset billing --to first --dry-run
  raftmq group reset billing --to "2026-01-31 14:00" --topic orders
  raftmq group reset billing --to 2h
  raftmq group reset billing --to 1200 --topic orders --queue 3
  raftmq group reset gateways --to first --topic chat/session-17`,
		Args: command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if to == "" {
				return command.Usagef("missing flag --to; use --to first, --to last, --to TIME or --to OFFSET")
			}
			where, err := admin.ParseTarget(to, time.Now())
			if to == "skipped" {
				where = admin.Target{Skipped: true}
			} else if err != nil {
				return command.Usagef("--to: %w", err)
			}
			if err := scope.ParseQueue(queue); err != nil {
				return command.Usagef("--queue: %w", err)
			}
			if err := f.Output.Check(); err != nil {
				return err
			}
			if scope.Topic != "" && !lightadmin.IsName(scope.Topic) {
				if err := f.confirmCreation(cmd, args[0], create, dry); err != nil {
					return err
				}
			}

			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				reset := func() error {
					moves, isNew, err := newCluster(c).reset(ctx, args[0], scope, where, dry)
					switch {
					case errors.Is(err, admin.ErrManyTopics):
						return command.Usagef("resetting to an offset requires --topic")
					case errors.Is(err, admin.ErrNoOffset):
						return command.Usagef("%w", err)
					case err != nil:
						return err
					}

					if isNew && dry {
						fmt.Fprintf(cmd.ErrOrStderr(), "consumer group %s does not exist and would be created%s\n", args[0], command.SuggestFrom(c, client.ObjectGroup, args[0]))
					} else if isNew {
						fmt.Fprintf(cmd.ErrOrStderr(), "consumer group %s did not exist and was created\n", args[0])
					}
					return f.Print(cmd, moveRows(moves), func() {
						verb := "resumes"
						if dry {
							verb = "would resume"
						}
						fmt.Fprintf(cmd.OutOrStdout(), "%s %s at %s:\n", args[0], verb, where)
						command.Table(cmd.OutOrStdout(), moveTable(moves))
					})
				}

				if dry || queue != "" {
					return reset()
				}
				return c.Admin().Everywhere(ctx, "", reset)
			})
		},
	}

	f.add(cmd, env)
	f.AddBroker(cmd)
	cmd.ValidArgsFunction = f.CompleteGroups()
	cmd.Flags().StringVar(&to, "to", "", "`WHERE` to reset to: first, last, a time or an offset")
	command.CompleteFlag(cmd, "to", "first", "last")
	cmd.Flags().StringVar(&scope.Topic, "topic", "", "only this `TOPIC` (default: all topics that the consumer group has consumed)")
	f.CompleteTopicFlag(cmd, "topic")
	cmd.Flags().StringVar(&queue, "queue", "", "only this `QUEUE`: its number, or BROKER/NUMBER")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show the new offsets without changing them")
	cmd.Flags().BoolVar(&create, "create", true, "create a missing consumer group without asking; --create=false fails instead")
	return cmd
}

// confirmCreation returns an error if a consumer group is missing and the user does not want it to be created.
func (f *flags) confirmCreation(cmd *cobra.Command, group string, create, dry bool) error {
	watched := command.IsTerminal(cmd.InOrStdin()) && command.IsTerminal(cmd.OutOrStdout()) && command.IsTerminal(cmd.ErrOrStderr())
	if create && (dry || !watched || cmd.Flags().Changed("create")) {
		return nil
	}
	ctx, cancel := command.WithTimeout(cmd.Context(), f.Timeout)
	defer cancel()
	return f.Connect(func(c *client.Client) error {
		err := admin.Retry(ctx, c, func() error {
			_, err := c.Admin().Group(ctx, group)
			return err
		})
		if !create || !errors.Is(err, client.ErrNoGroup) {
			return err
		}
		question := fmt.Sprintf("There is no consumer group %s%s\nCreate %[1]s?", group, command.SuggestFrom(c, client.ObjectGroup, group))
		if !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
			return command.Usagef("nothing was changed; answer y, or add --create")
		}
		return nil
	})
}

// move is one element of the JSON output of raftmq group reset.
type move struct {
	Topic  string `json:"topic"`
	Broker string `json:"broker"`
	Queue  int32  `json:"queue"`
	Before int64  `json:"before"`
	After  int64  `json:"after"`
}

func moveRows(moves []admin.Move) []move {
	rows := make([]move, len(moves))
	for i, m := range moves {
		rows[i] = move{
			Topic:  m.Queue.Topic,
			Broker: m.Queue.Broker,
			Queue:  m.Queue.ID,
			Before: int64(m.Before),
			After:  int64(m.After),
		}
	}
	return rows
}

func moveTable(moves []admin.Move) [][]string {
	rows := [][]string{{"TOPIC", "BROKER", "QUEUE", "BEFORE", "AFTER", "MESSAGES"}}
	for _, m := range moves {
		effect := "-"
		switch {
		case m.Redelivered() > 0:
			effect = fmt.Sprintf("%d replayed", m.Redelivered())
		case m.Skipped() > 0:
			effect = fmt.Sprintf("%d skipped", m.Skipped())
		}
		rows = append(rows, []string{m.Queue.Topic, m.Queue.Broker, number(int64(m.Queue.ID)), number(int64(m.Before)), number(int64(m.After)), effect})
	}
	return rows
}
