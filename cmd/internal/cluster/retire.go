package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
)

type retireCommand struct {
	client      command.Client
	retirer     placement.Retirer
	cancel, yes bool
}

// retirement is the JSON output of raftmq cluster retire-group.
type retirement struct {
	Group   string `json:"group"`
	Retired bool   `json:"retired"`
}

func newClusterRetireGroup(env command.Environment) *cobra.Command {
	o := &retireCommand{}
	cmd := &cobra.Command{
		Use:   "retire-group GROUP",
		Short: "Take a broker group out of the cluster for good",
		Long: `Stop sending to a broker group, wait until it has delivered all its messages, and remove it from the routes.
Topics that are only there get queues in another broker group. Ordered topics must leave it first, with topic resize.
It needs a super user. A retired broker group cannot return, and its name cannot be used again.

Consumed messages are lost too. If they are kept for replays, by a topic's own retention, a tier or a store.retention
above 3d, the retirement ends only after they have expired, or with --discard-history.

The brokers carry out the retirement. Once it has begun, they continue if the command gives up or is interrupted:
run it again to watch, or with --cancel. The flags of the last run apply. Until an upgrade to release 0.8 is
complete, the command takes the steps itself and must keep running.`,
		Example: "  raftmq cluster retire-group RaftNode02\n  raftmq cluster retire-group RaftNode02 --cancel",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.cancel && o.retirer.Force {
				return command.Usagef("give either --cancel or --force")
			}
			if o.cancel && o.retirer.DiscardHistory {
				return command.Usagef("give either --cancel or --discard-history")
			}
			if o.retirer.Patience <= 0 {
				return command.Usagef("--wait %v: give a positive duration", o.retirer.Patience)
			}
			o.retirer.Group, o.retirer.Report = args[0], func(text string) { fmt.Fprintln(cmd.OutOrStdout(), text) }
			return o.client.Connect(func(c *client.Client) error {
				o.retirer.Client = c
				if err := o.run(cmd); err != nil {
					return err
				}
				return command.PrintJSON(cmd, retirement{Group: args[0], Retired: !o.cancel})
			})
		},
	}

	o.client.Add(cmd, env)
	flags := cmd.Flags()
	flags.DurationVar(&o.retirer.Patience, "wait", 10*time.Minute, "maximum time that each step waits for consumers and broker groups")
	flags.BoolVar(&o.retirer.Force, "force", false, "give up the messages that the broker group has not delivered, and retire it even if it is down")
	flags.BoolVar(&o.retirer.DiscardHistory, "discard-history", false, "give up consumed messages that are within their retention; --force implies it")
	flags.BoolVar(&o.cancel, "cancel", false, "cancel the retirement that is in progress")
	flags.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	flags.StringVar(&o.retirer.Name, "cluster", "", "`CLUSTER` name, if the NameServers know several")
	return command.WithJSON(cmd)
}

func (o *retireCommand) run(cmd *cobra.Command) error {
	r := &o.retirer
	if o.cancel {
		r.Patience = o.client.Timeout
		if _, err := r.Cancel(cmd.Context()); err != nil {
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "broker group %s is active\n", r.Group)
		return nil
	}

	checking, cancel := command.WithTimeout(cmd.Context(), o.client.Timeout)
	defer cancel()
	if err := r.Check(checking); err != nil {
		return err
	}
	o.warnOfLoss(checking, cmd)

	question := "Retire broker group " + r.Group + " for good?"
	if r.Force {
		question += " The messages that it has not delivered will be lost. So will its backup in the bucket, if it has one, after tier.delete_delay."
	}
	if !o.yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
		return command.Usagef("nothing changed; answer y, or add --yes")
	}

	ctx, cancel := invocation.WithSignals(cmd.Context())
	defer cancel()
	if err := r.Run(ctx); errors.Is(err, placement.ErrContinues) {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		return fmt.Errorf("%w\nbroker group %s is not retired yet, and the brokers continue; run the command again to watch, or with --cancel", err, r.Group)
	} else if err != nil {
		return fmt.Errorf("%w\nbroker group %s is not retired yet; run the command again to continue, or with --cancel", err, r.Group)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "broker group %s is retired; remove it from the cluster file, and restart or stop its nodes\n", r.Group)
	return nil
}

// warnOfLoss prints what the broker group holds now. It prints nothing for one that is down or already retired.
func (o *retireCommand) warnOfLoss(ctx context.Context, cmd *cobra.Command) {
	r := &o.retirer
	switch report, err := admin.CheckLoss(ctx, admin.RegisteredLeader(r.Client, r.Name, r.Group), loss.Query{Scope: loss.All}); {
	case errors.Is(err, admin.ErrNoLossCheck):
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the consumed messages of %s will be lost whatever their retention, because %v\n", r.Group, err)
	case report.Messages() > 0:
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: a retired broker group cannot be read, and %s holds %s\n", r.Group, report)
	}
}
