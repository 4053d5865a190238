package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/tierstore"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/tier"
	bucket "github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/when"
)

// pastTime is the value of --at.
type pastTime struct{ at *time.Time }

func (pastTime) Type() string { return "time" }

func (p pastTime) String() string {
	if p.at.IsZero() {
		return ""
	}
	return when.Zoned(*p.at)
}

func (p pastTime) Set(text string) (err error) {
	now := time.Now()
	if *p.at, err = when.Parse(text, now); err == nil && (p.at.IsZero() || p.at.After(now.Add(time.Second))) { // backup points rounds up
		err = errors.New("out of range") // command.WrongFlag explains it
	}
	return err
}

// warnOfOldTime says that a restore point may have outlived the objects that it refers to.
func warnOfOldTime(cmd *cobra.Command, c *config.Config, at time.Time) {
	if !at.IsZero() && time.Since(at) > c.Tier.DeleteDelay {
		fmt.Fprintln(cmd.ErrOrStderr(), "--at is longer ago than tier.delete_delay, so archived messages may be gone; afterwards, run raftmq tier verify --quick")
	}
}

// points is the JSON output of raftmq backup points.
type points struct {
	Points  []point  `json:"points"`
	Missing []string `json:"missing"` // broker groups that have none
}

type point struct {
	restore.Source
	restore.Period
}

func newPoints(env command.Environment) *cobra.Command {
	settings, cluster := command.Settings{Env: env}, ""
	cmd := &cobra.Command{
		Use:   "points -c CLUSTER-FILE",
		Short: "List the times to which the bucket can restore each broker group",
		Long: `List the times that raftmq backup restore --from-bucket --at can restore. The command reads only the bucket.

Every time from FROM to TO can be restored exactly. A time between two rows gives the TO of the earlier one.
The exit code is 3 if a broker group has no restore point.`,
		Example: "  raftmq backup points -c cluster.hcl",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := (&restoreCommand{settings: settings}).cluster()
			if err != nil {
				return err
			}
			if !c.Tier.Enabled() {
				return command.Usagef("%v", tierstore.ErrNoTier)
			}
			store, err := tierstore.OpenOn(machine.Of(cmd.Context()), c)
			if err != nil {
				return err
			}

			found, err := findPoints(cmd.Context(), store, c, cluster)
			if errors.Is(err, restore.ErrSeveralClusters) {
				return command.Usagef("%w\nchoose one with --cluster-id ID", err)
			} else if err != nil {
				return fmt.Errorf("%s: %w", tierstore.Location(c), err)
			}

			rows := [][]string{{"GROUP", "FROM", "TO", "ARCHIVE"}}
			for _, p := range found.Points {
				rows = append(rows, []string{p.Group, when.Zoned(p.From.Local()), when.Zoned(p.To.Local()), string(p.Archive)})
			}
			command.Table(cmd.OutOrStdout(), rows)
			if err = command.PrintJSON(cmd, found); err == nil && len(found.Missing) > 0 {
				err = command.Unhealthyf("%s: %w", tierstore.Location(c), &restore.MissingError{Groups: found.Missing})
			}
			return err
		},
	}

	settings.AddFile(cmd)
	cmd.MarkFlagRequired("config")
	cmd.Flags().StringVar(&cluster, "cluster-id", "", "the `ID` of the cluster, if several have used the bucket and prefix")
	return command.WithJSON(cmd)
}

func findPoints(ctx context.Context, store objectstore.Store, c *config.Config, id string) (points, error) {
	found := points{Points: []point{}, Missing: []string{}}
	cluster, err := restore.FindCluster(ctx, store, id, c.Brokers[0].Name)
	if err != nil {
		return found, err
	}

	groups := slices.AppendSeq(slices.Clone(cluster.Groups), maps.Keys(cluster.Retired))
	for _, g := range c.Brokers {
		groups = append(groups, g.Name)
	}
	slices.Sort(groups)

	for _, group := range slices.Compact(groups) {
		archives := []tier.Archive{cluster.Current[group].Archive}
		if archives[0] == "" {
			if archives, err = bucket.Archives(ctx, store, group); err != nil {
				return found, err
			}
		}
		before := len(found.Points)
		for _, archive := range archives {
			periods, err := restore.Periods(ctx, store, archive)
			if err != nil {
				return found, err
			}
			for _, p := range periods {
				found.Points = append(found.Points, point{restore.Source{Group: group, Archive: archive}, p})
			}
		}
		if _, retired := cluster.Retired[group]; len(found.Points) == before && !retired {
			found.Missing = append(found.Missing, group)
		}
	}
	return found, nil
}
