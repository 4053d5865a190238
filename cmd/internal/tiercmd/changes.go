package tiercmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/when"
)

// change is a command that gives something up in one broker group.
type change struct {
	admin command.Admin
	yes   bool
}

func (c *change) add(cmd *cobra.Command, env command.Environment) *cobra.Command {
	c.admin.Add(cmd, env)
	c.admin.AddChange(cmd)
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "do not ask for confirmation")
	return command.WithJSON(cmd)
}

// archive returns the status of the broker group's archive, and an error if there is none.
func (c *change) archive(cmd *cobra.Command) (groupStatus, error) {
	nodes, err := c.admin.Look(cmd)
	if err != nil {
		return groupStatus{}, err
	}
	group, err := c.admin.TheGroup(nodes)
	if err == nil {
		_, err = command.LeaderClient(nodes, group)
	}
	g := statusOf(nodes, group)
	if err == nil && g.Archive == "" {
		err = fmt.Errorf("%s has no archive", group)
	}
	return g, err
}

// confirmed asks the question, and then calls do with the leader. The time for the answer does not count towards
// --timeout.
func (c *change) confirmed(cmd *cobra.Command, group, question string, do func(context.Context, console.Client) error) error {
	if !c.yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
		return command.Usagef("nothing changed; answer y, or add --yes")
	}
	c.admin.Group = group
	return c.admin.OnLeader(cmd, func(ctx context.Context, leader console.Client, _ string) error { return do(ctx, leader) })
}

// skipResult is the JSON output of raftmq tier skip.
type skipResult struct {
	Group   string `json:"group"`
	Object  string `json:"object"`
	Skipped bool   `json:"skipped"`
	broker.TierLoss
}

func newSkip(env command.Environment) *cobra.Command {
	var c change
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "skip OBJECT",
		Short: "Give up the messages in a damaged or missing object",
		Long: `Give up the messages in a damaged or missing object, so that consumers pass over them. This cannot be undone, even
if the object is put back. The command first lists the messages, and refuses an object that is intact.

OBJECT is the name that raftmq tier verify prints. It begins with the broker group.`,
		Example: "  raftmq tier skip RaftNode00/ID/intervals/OWNER/TERM/INDEX/data-1-0 --dry-run",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			r := skipResult{Object: args[0]}
			if group, _, ok := strings.Cut(r.Object, "/"); ok {
				c.admin.Group = cmp.Or(c.admin.Group, group)
			}
			err := c.admin.OnLeader(cmd, func(ctx context.Context, leader console.Client, group string) (err error) {
				r.Group = group
				r.TierLoss, err = console.TierClient(leader).TierLoss(ctx, group, r.Object)
				return err
			})
			if err != nil {
				return err
			}

			printLoss(cmd.OutOrStdout(), r.TierLoss)
			if dryRun {
				return command.PrintJSON(cmd, r)
			}

			err = c.confirmed(cmd, r.Group, "Give these messages up for good?", func(ctx context.Context, leader console.Client) error {
				return console.TierClient(leader).SkipObject(ctx, r.Group, r.Object)
			})
			if err != nil {
				return err
			}
			r.Skipped = true
			fmt.Fprintf(cmd.OutOrStdout(), "%s skipped\n", command.Plain(r.Object))
			return command.PrintJSON(cmd, r)
		},
	}

	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only list the messages")
	c.add(cmd, env)
	timeout := cmd.Flags().Lookup("timeout") // the leader reads the object's whole interval
	c.admin.Timeout, timeout.DefValue = intervalTimeout, intervalTimeout.String()
	return cmd
}

func printLoss(out io.Writer, loss broker.TierLoss) {
	fmt.Fprintf(out, "The object is damaged or missing: %s\n", command.Plain(loss.Cause))
	stored := fmt.Sprintf("stored between %s and %s", when.Zoned(loss.From.Local()), when.Zoned(loss.To.Local()))
	if loss.WholeInterval {
		fmt.Fprintf(out, "It is an index. Consumers will pass over the messages of ALL topics of the broker group that were %s.\n", stored)
	} else {
		fmt.Fprintf(out, "Consumers will pass over %s, %s. Searches by key or id may miss other messages of that time.\n", count(loss.Messages, "message"), stored)
	}
	rows, listed := [][]string{{"TOPIC", "QUEUE", "FIRST OFFSET", "LAST OFFSET"}}, int64(0)
	for _, r := range loss.Ranges {
		rows, listed = append(rows, []string{r.Topic, fmt.Sprint(r.Queue), fmt.Sprint(r.First), fmt.Sprint(r.Last)}), listed+r.Last-r.First+1
	}
	if listed > 0 {
		command.Table(out, rows)
	}
	if listed < loss.Messages {
		fmt.Fprintf(out, "and %s in further queues\n", count(loss.Messages-listed, "message"))
	}
	if loss.InLog {
		fmt.Fprintln(out, "They are still on the members' disks, until tier.local_retention removes them.")
		fmt.Fprintln(out, "Unless the object is skipped, the leader keeps them there and uploads them again.")
	}
}

// archiveResult is the JSON output of raftmq tier take-over and off.
type archiveResult struct {
	Group   string `json:"group"`
	Archive string `json:"archive"`
}

func newTakeOver(env command.Environment) *cobra.Command {
	var c change
	return c.add(&cobra.Command{
		Use:   "take-over",
		Short: "Make a fenced or read-only broker group the owner of its archive",
		Long: `Make this copy of a broker group the owner of its archive. The copy that owns it now is fenced: it refuses
sends, and what only it has archived is eventually deleted. Stop that copy first.

This copy does not get the messages that the other has accepted. To fail back with them, use raftmq cluster promote.`,
		Example: "  raftmq tier take-over --group RaftNode00",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			g, err := c.archive(cmd)
			if err != nil {
				return err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "To fail back with all messages, use raftmq cluster promote instead.", remedy.TakeOverArchive.Sentence())
			question := fmt.Sprintf("The state of %s is %s. Take over archive %s, and fence any other copy of the broker group?", g.Group, g.State, g.Archive)
			if err := c.confirmed(cmd, g.Group, question, func(ctx context.Context, leader console.Client) error {
				return console.TierClient(leader).TakeOverArchive(ctx, g.Group)
			}); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s owns archive %s\n", g.Group, g.Archive)
			return command.PrintJSON(cmd, archiveResult{g.Group, g.Archive})
		},
	}, env)
}

func newOff(env command.Environment) *cobra.Command {
	var c change
	var discard bool
	cmd := &cobra.Command{
		Use:   "off --discard",
		Short: "Give up a broker group's archive, and all messages that are only there",
		Long: `Give up a broker group's archive, and with it all messages that are not on the members' disks. This cannot be
undone. It works while the object store is down, and deletes no objects.

To turn the tier off for good, first remove the tier block from all nodes and restart them. Otherwise a new
archive begins as soon as all members reach the store.`,
		Example: "  raftmq tier off --discard --group RaftNode00",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !discard {
				return command.Usagef("add --discard: archived messages cannot be moved back to the members' disks, so turning the tier off gives them up")
			}
			g, err := c.archive(cmd)
			if err != nil {
				return err
			}

			out := cmd.OutOrStdout()
			fmt.Fprintf(out, "Archive %s has %s", g.Archive, command.RoundSize(g.Bytes))
			if !g.Oldest.IsZero() {
				fmt.Fprintf(out, " of messages since %s", when.Zoned(g.Oldest.Local()))
			}
			fmt.Fprintln(out, ". Those that are no longer on the members' disks will be lost.")
			c.printDiscardLoss(cmd, g.Group)

			if err := c.confirmed(cmd, g.Group, "Discard it?", func(ctx context.Context, leader console.Client) error {
				return console.TierClient(leader).DiscardArchive(ctx, g.Group, g.Archive)
			}); err != nil {
				return err
			}
			fmt.Fprintf(out, "archive %s discarded; its objects stay in the store until you delete them\n", g.Archive)
			if g.State != "not_configured" {
				fmt.Fprintf(out, "%s still has a tier block, and begins a new archive once all its members reach the store\n", g.Group)
			}
			return command.PrintJSON(cmd, archiveResult{g.Group, g.Archive})
		},
	}

	cmd.Flags().BoolVar(&discard, "discard", false, "give up the archived messages; required")
	return c.add(cmd, env)
}

// printDiscardLoss prints what only the archive has. A failure does not stop the command, since a leader before 0.8
// cannot count.
func (c *change) printDiscardLoss(cmd *cobra.Command, group string) {
	var report broker.LossReport
	c.admin.Group = group
	err := c.admin.OnLeader(cmd, func(ctx context.Context, leader console.Client, _ string) (err error) {
		report, err = console.TierClient(leader).DiscardLoss(ctx, group)
		return err
	})
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the leader could not count them, which needs release 0.8: %v\n", err)
		return
	}
	fmt.Fprintf(cmd.OutOrStdout(), "Only the archive has %s\n", report)
}
