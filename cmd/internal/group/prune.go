package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/migrate"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/units"
	"github.com/raftmq/raftmq/internal/when"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// pruneBatch is how many consumer groups are deleted between two checks of their use, and two lines of progress.
const pruneBatch = 100

// pruning is the JSON output of raftmq group prune.
type pruning struct {
	Groups []idleGroup `json:"groups"` // that were deleted, or would be
	// Unknown are the consumer groups without clients whose last use is not recorded or may not be seen. They stay.
	Unknown []string `json:"unknown,omitempty"`
	// Migrating are the consumer groups that stay, however long they are unused, because a migration is not finished.
	Migrating []string `json:"migrating,omitempty"`
	DryRun    bool     `json:"dry_run,omitempty"`
}

type idleGroup struct {
	summary
	LastUsed time.Time `json:"last_used"`
}

// pruner is one run of raftmq group prune.
type pruner struct {
	flags
	idle     time.Duration
	prefix   string
	dry, yes bool

	includeMigrated bool
}

func newPrune(env command.Environment) *cobra.Command {
	var p pruner
	cmd := &cobra.Command{
		Use:   "prune --idle DURATION",
		Short: "Delete the consumer groups that have not been used for some time",
		Args:  command.Usage(cobra.NoArgs),
		Long: `Delete the consumer groups that have had no heartbeat, pull, pop or commit for some time, with their
offsets, retries and dead letters. The command lists them and asks first.

It keeps system consumer groups, paused ones, and those whose last use is unknown, such as one that was never used.
It also keeps those whose dead letters or retries another consumer group reads, and those of an unfinished migration,
whose consumers may still run in the old cluster. If that cluster is gone, add --include-migrated.`,
		Example: "  raftmq group prune --idle 30d --dry-run\n  raftmq group prune --idle 7d --prefix cache- --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if p.idle <= 0 {
				return command.Usagef("--idle must say for how long a consumer group has been unused, such as 30d")
			}
			if err := p.Output.Check(); err != nil {
				return err
			}
			return p.Connect(func(c *client.Client) error { return p.run(cmd, newCluster(c)) })
		},
	}
	p.add(cmd, env)
	cmd.Flags().DurationVar(&p.idle, "idle", 0, "delete the consumer groups that have been unused for this long")
	cmd.Flags().StringVar(&p.prefix, "prefix", "", "only the consumer groups whose names begin with this `TEXT`")
	cmd.Flags().BoolVar(&p.dry, "dry-run", false, "show what would be deleted")
	cmd.Flags().BoolVar(&p.yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&p.includeMigrated, "include-migrated", false, "also the consumer groups of an unfinished migration")
	return cmd
}

// step limits one part of the work by --timeout.
func (p *pruner) step(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := command.WithTimeout(ctx, p.Timeout)
	defer cancel()
	return do(ctx)
}

func (p *pruner) run(cmd *cobra.Command, c *cluster) error {
	var found pruning
	err := p.step(cmd.Context(), func(ctx context.Context) error {
		names, migrating, err := p.candidates(ctx, c)
		if err == nil {
			found, err = p.findIdle(ctx, c, names)
		}
		found.Migrating = migrating
		return err
	})
	if err != nil {
		return err
	}
	found.DryRun = p.dry
	if !p.dry && len(found.Groups) > 0 {
		if !p.yes {
			found.printTable(cmd.ErrOrStderr())
			question := fmt.Sprintf("Delete these %d consumer groups with their offsets, retries and dead letters?", len(found.Groups))
			if !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
				return command.Usagef("nothing deleted; answer y, or add --yes")
			}
		}
		found.Groups, err = p.deleteAll(cmd, c, found.Groups)
	}
	return errors.Join(p.Print(cmd, found, func() { p.report(cmd.OutOrStdout(), &found) }), err)
}

// candidates returns the consumer groups that are deleted if they are idle, and those that a migration keeps.
func (p *pruner) candidates(ctx context.Context, c *cluster) (names, migrating []string, err error) {
	var configs []protocol.SubscriptionGroupConfig
	err = admin.Retry(ctx, c.client, func() (err error) { configs, err = c.admin.Groups(ctx, ""); return err })
	all := map[string]bool{}
	for _, g := range configs {
		all[g.GroupName] = true
	}

	for _, g := range configs {
		switch name := g.GroupName; {
		case message.IsSystemGroup(name) || !strings.HasPrefix(name, p.prefix):
		case p.includeMigrated || !migrate.NeedsGroup(name, all):
			names = append(names, name)
		case !migrate.HoldsProgress(name):
			migrating = append(migrating, name)
		}
	}
	return names, migrating, err
}

// findIdle fails unless all broker groups answer, because a consumer group may be in use in any of them.
func (p *pruner) findIdle(ctx context.Context, c *cluster, names []string) (found pruning, _ error) {
	leaders, err := admin.Registered(ctx, c.client, "")
	if err != nil {
		return found, err
	}
	if absent, err := c.admin.Unrouted(ctx, ""); err != nil {
		return found, err
	} else if len(absent) > 0 {
		return found, fmt.Errorf("cannot tell which consumer groups are used while %s has no leader", strings.Join(absent, ", "))
	}
	sums, err := summariesOf(ctx, leaders, names)
	if err == nil && len(sums) == 0 && len(names) > 0 {
		err = errors.New("no consumer group was reported: this needs release 0.11 in all broker groups, and Get on the consumer groups and their topics")
	}
	found.Groups = []idleGroup{}
	for _, name := range names {
		switch s := sums[name]; {
		case len(s.Clients) > 0 || s.Paused:
		case s.LastUsed.IsZero():
			found.Unknown = append(found.Unknown, name)
		case time.Since(s.LastUsed) >= p.idle && time.Since(s.LastNeeded) >= p.idle:
			found.Groups = append(found.Groups, idleGroup{summaryOf(name, s), s.LastUsed})
		}
	}
	return found, err
}

// deleteAll deletes those of the consumer groups that are still idle, and returns them. It stops after a failure.
func (p *pruner) deleteAll(cmd *cobra.Command, c *cluster, all []idleGroup) (deleted []idleGroup, _ error) {
	deleted = []idleGroup{}
	for batch := range slices.Chunk(all, pruneBatch) {
		var names []string
		for _, g := range batch {
			names = append(names, g.Group)
		}
		var still pruning
		if err := p.step(cmd.Context(), func(ctx context.Context) (err error) { still, err = p.findIdle(ctx, c, names); return err }); err != nil {
			return deleted, err
		}

		failures := make([]error, len(still.Groups))
		var deleting errgroup.Group
		deleting.SetLimit(atOnce)
		for i, g := range still.Groups {
			deleting.Go(func() error {
				if err := p.step(cmd.Context(), func(ctx context.Context) error { return c.delete(ctx, g.summary) }); err != nil {
					failures[i] = fmt.Errorf("consumer group %s: %w", g.Group, err)
				}
				return failures[i]
			})
		}
		err := deleting.Wait()

		for i, g := range still.Groups {
			if failures[i] == nil {
				deleted = append(deleted, g)
			}
		}
		if err != nil {
			return deleted, err
		}
		if len(all) > pruneBatch {
			fmt.Fprintf(cmd.ErrOrStderr(), "%d of %d consumer groups deleted\n", len(deleted), len(all))
		}
	}
	return deleted, nil
}

func (p *pruner) report(out io.Writer, found *pruning) {
	verb := "deleted"
	if p.dry {
		verb = "would be deleted"
	}
	if len(found.Groups) > 0 && (p.dry || p.yes) {
		found.printTable(out)
	}
	fmt.Fprintf(out, "%d consumer groups %s, unused for %s\n", len(found.Groups), verb, units.FormatDuration(p.idle))
	if len(found.Unknown) > 0 {
		fmt.Fprintf(out, "%d consumer groups stay because their last use is unknown; -o json lists them\n", len(found.Unknown))
	}
	if len(found.Migrating) > 0 {
		fmt.Fprintf(out, "%d consumer groups stay because their migration is not finished; -o json lists them. "+
			"Run raftmq migrate --finish, or add --include-migrated if the old cluster is gone\n", len(found.Migrating))
	}
}

func (found *pruning) printTable(out io.Writer) {
	rows := [][]string{{"GROUP", "LAST USED", "LAG", "RETRIES", "DEAD LETTERS"}}
	for _, g := range found.Groups {
		rows = append(rows, []string{g.Group, when.Zoned(g.LastUsed.Local()), number(g.Lag), number(g.Backlog.Retrying), number(g.Dead)})
	}
	command.Table(out, rows)
}
