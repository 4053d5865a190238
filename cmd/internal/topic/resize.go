package topic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// parseGroups returns the selection of --groups, which is zero without that flag.
func parseGroups(cmd *cobra.Command, text string) (placement.Selection, error) {
	if !cmd.Flags().Changed("groups") {
		return placement.Selection{}, nil
	}
	groups, err := placement.ParseSelection(text)
	if err != nil {
		return groups, command.Usagef("--groups %s: %w", text, err)
	}
	return groups, nil
}

func newTopicExpand(env command.Environment) *cobra.Command {
	var f command.Client
	var cluster, text string
	cmd := &cobra.Command{
		Use:   "expand TOPIC",
		Short: "Give a topic queues in more broker groups",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Add broker groups to a topic, with the queues and settings that it has in the first. Sends continue, and
consumer groups read the new queues from their first message.

More queues move keys to other queues. So the command refuses a topic that is known to be ordered: use topic
resize for it.`,
		Example: "  raftmq topic expand clicks\n  raftmq topic expand clicks --groups 3\n  raftmq topic expand clicks --groups RaftNode02",
		RunE: func(cmd *cobra.Command, args []string) error {
			groups, err := parseGroups(cmd, text)
			if err != nil {
				return err
			}
			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				changed, err := placement.Cluster{Client: c, Name: cluster}.Expand(ctx, args[0], groups)
				return printChanges(cmd, args[0], changed, err, false)
			})
		},
	}

	f.Add(cmd, env)
	cmd.ValidArgsFunction = f.CompleteTopics()
	cmd.Flags().StringVar(&text, "groups", "", "the number of broker `GROUPS` afterwards, or the names of those to add, separated by commas (default: all)")
	cmd.Flags().StringVar(&cluster, "cluster", "", "`CLUSTER` name, if the NameServers know several")
	return command.WithJSON(cmd)
}

type topicResizeCommand struct {
	client      command.Client
	resizer     placement.Resizer
	target      placement.Target
	groups      string
	cancel, yes bool
}

// resized is the JSON output of raftmq topic resize.
type resized struct {
	Topic     string           `json:"topic"`
	From      topicattr.Layout `json:"from,omitempty"` // the write queues by broker group
	To        topicattr.Layout `json:"to,omitempty"`
	Cancelled bool             `json:"cancelled,omitempty"`
}

func newTopicResize(env command.Environment) *cobra.Command {
	o := &topicResizeCommand{}
	cmd := &cobra.Command{
		Use:   "resize TOPIC",
		Short: "Change the queues of an ordered topic, keeping the order of each key",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Change the write queues or the broker groups of a topic whose producers choose a queue by key. The topic
refuses sends for at least 65 s: until its consumer groups have consumed everything and all producers know the new
queues. Old queues stay readable. Afterwards the topic has a fixed layout.

The brokers carry out the resize, and cancel it if a step takes longer than --wait. Interrupting the command changes
nothing: run it again to watch, or with --cancel to return to the old queues. Until an upgrade to release 0.8 is
complete, the command takes the steps itself and must keep running.`,
		Example: "  raftmq topic resize orders --queues 8\n  raftmq topic resize orders --groups RaftNode00,RaftNode01\n  raftmq topic resize orders --cancel",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.check(cmd); err != nil {
				return err
			}
			o.resizer.Topic, o.resizer.Report = args[0], func(text string) { fmt.Fprintln(cmd.OutOrStdout(), text) }
			return o.client.Connect(func(c *client.Client) error {
				o.resizer.Client = c
				if o.cancel {
					return o.runCancel(cmd)
				}
				return o.run(cmd)
			})
		},
	}

	o.client.Add(cmd, env)
	cmd.ValidArgsFunction = o.client.CompleteTopics()
	flags := cmd.Flags()
	flags.Int32Var(&o.target.PerGroup, "queues", 0, "`N` write queues per broker group")
	flags.Int32Var(&o.target.Total, "total-queues", 0, "`N` write queues, divided among the broker groups (default: as many as now)")
	flags.StringVar(&o.groups, "groups", "", "the number of broker `GROUPS`, or their names separated by commas (default: the present ones)")
	flags.StringSliceVar(&o.resizer.Skip, "skip-consumer-group", nil,
		"do not wait for this consumer `GROUP`, which may then see messages out of order; repeatable")
	flags.DurationVar(&o.resizer.Patience, "wait", 2*time.Minute, "maximum time that each step waits for consumers and broker groups")
	flags.BoolVar(&o.cancel, "cancel", false, "cancel the resize that is in progress")
	flags.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	flags.StringVar(&o.resizer.Name, "cluster", "", "`CLUSTER` name, if the NameServers know several")
	return command.WithJSON(cmd)
}

// check validates the flags and completes o.target.
func (o *topicResizeCommand) check(cmd *cobra.Command) (err error) {
	given := cmd.Flags().Changed
	switch {
	case given("queues") && given("total-queues"):
		return command.Usagef("give either --queues or --total-queues")
	case (given("queues") || given("total-queues")) && max(o.target.PerGroup, o.target.Total) < 1:
		return command.Usagef("a topic needs at least one queue")
	case o.cancel && (given("queues") || given("total-queues") || given("groups")):
		return command.Usagef("--cancel returns to the old queues; it takes no --queues, --total-queues or --groups")
	case o.resizer.Patience <= 0:
		return command.Usagef("--wait %v: give a positive duration", o.resizer.Patience)
	}
	o.resizer.KeepOptions = !given("wait") && !given("skip-consumer-group")
	o.target.Groups, err = parseGroups(cmd, o.groups)
	return err
}

func (o *topicResizeCommand) run(cmd *cobra.Command) error {
	r := &o.resizer
	planning, cancel := command.WithTimeout(cmd.Context(), o.client.Timeout)
	defer cancel()
	plan, err := r.Plan(planning, o.target)
	if err != nil {
		return err
	}

	if !plan.Reached {
		question := fmt.Sprintf("Resize topic %s from %s to %s? It will refuse sends for at least %.0f s.",
			r.Topic, plan.From, plan.To, placement.RouteDelay.Seconds())
		if !plan.Begun && !o.yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
			return command.Usagef("nothing changed; answer y, or add --yes")
		}
		ctx, cancel := invocation.WithSignals(cmd.Context())
		defer cancel()
		if err := r.Run(ctx, plan); errors.Is(err, placement.ErrContinues) {
			if ctx.Err() != nil {
				err = errors.New("interrupted")
			}
			return fmt.Errorf("%w\nthe brokers continue; watch with raftmq topic resize %s, or add --cancel", err, shell.Quote(r.Topic))
		} else if errors.Is(err, context.Canceled) {
			return fmt.Errorf("interrupted; topic %s may refuse sends until you run the command again, or run it with --cancel", r.Topic)
		} else if err != nil {
			return err
		}
	}

	fmt.Fprintf(cmd.OutOrStdout(), "topic %s accepts sends to %d queues: %s\n", r.Topic, plan.To.Total(), plan.To)
	return command.PrintJSON(cmd, resized{Topic: r.Topic, From: plan.From, To: plan.To})
}

func (o *topicResizeCommand) runCancel(cmd *cobra.Command) error {
	found, err := o.resizer.Cancel(cmd.Context())
	switch {
	case errors.Is(err, placement.ErrContinues):
		return fmt.Errorf("%w\nthe brokers continue to cancel the resize", err)
	case err != nil:
		return err
	case found:
		fmt.Fprintf(cmd.OutOrStdout(), "topic %s accepts sends to its old queues\n", o.resizer.Topic)
	default:
		fmt.Fprintf(cmd.OutOrStdout(), "topic %s is not being resized\n", o.resizer.Topic)
	}
	return command.PrintJSON(cmd, resized{Topic: o.resizer.Topic, Cancelled: found})
}
