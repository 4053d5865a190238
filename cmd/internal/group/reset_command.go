package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

func newReset(env command.Environment) *cobra.Command {
	var f flags
	var to, queue string
	var of part
	var dry bool
	cmd := &cobra.Command{
		Use:   "reset GROUP --to WHERE",
		Short: "Let a consumer group go on elsewhere: at a time, an offset, the first or the last message",
		Long: `Let a consumer group go on elsewhere, whether its clients run or not. WHERE is first, last, an offset, or a time: the group then goes on at the first
message that was stored since. A time without a zone is meant in the zone of this shell (TZ). Queues that do not have the offset stay where they are. What lies
behind the new place is delivered again; what is left out is not delivered. The table says where the group was.`,
		Example: `  raftmq group reset billing --to first --dry-run
  raftmq group reset billing --to "2026-01-31 14:00" --topic orders
  raftmq group reset billing --to 2h
  raftmq group reset billing --to 1200 --topic orders --queue 3`,
		Args: command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if to == "" {
				return command.Usagef("where? add --to first, --to last, --to TIME or --to OFFSET")
			}
			where, err := parseTarget(to, time.Now())
			if err != nil {
				return command.Usagef("--to: %w", err)
			}
			if err := of.parseQueue(queue); err != nil {
				return command.Usagef("--queue: %w", err)
			}
			if err := f.Output.Check(); err != nil {
				return err
			}
			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				reset := func() error {
					moves, err := newCluster(c).reset(ctx, args[0], of, where, dry)
					if errors.Is(err, errManyTopics) || errors.Is(err, errNoOffset) {
						return command.Usagef("%w", err)
					}
					if err != nil {
						return err
					}
					return f.Print(cmd, moves, func() {
						verb := "goes on"
						if dry {
							verb = "would go on"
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
	cmd.Flags().StringVar(&to, "to", "", "`WHERE` to go on: first, last, a time or an offset")
	command.CompleteFlag(cmd, "to", "first", "last")
	cmd.Flags().StringVar(&of.topic, "topic", "", "only this `TOPIC` (default: all that the group has read)")
	f.CompleteTopicFlag(cmd, "topic")
	cmd.Flags().StringVar(&queue, "queue", "", "only this `QUEUE`: its number, or BROKER/NUMBER")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "only show it")
	return cmd
}

func moveTable(moves []move) [][]string {
	rows := [][]string{{"TOPIC", "BROKER", "QUEUE", "BEFORE", "AFTER", "MESSAGES"}}
	for _, m := range moves {
		effect := "-"
		switch {
		case m.After < m.Before:
			effect = fmt.Sprintf("%d again", m.Before-m.After)
		case m.After > m.Before:
			effect = fmt.Sprintf("%d left out", m.After-m.Before)
		}
		rows = append(rows, []string{m.Topic, m.Broker, number(int64(m.Queue)), number(m.Before), number(m.After), effect})
	}
	return rows
}
