package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
)

type adoptCommand struct {
	client  command.Client
	cluster string
	prefer  string
	dryRun  bool
}

// adoption is the JSON output of raftmq cluster adopt.
type adoption struct {
	*admin.Adoption
	Done bool `json:"done"`
}

func newClusterAdopt(env command.Environment) *cobra.Command {
	o := &adoptCommand{}
	cmd := &cobra.Command{
		Use:   "adopt",
		Short: "Make all broker groups follow the cluster catalog",
		Long: `Make broker groups follow the cluster catalog that cannot do so by themselves: they conflict with it, come
from another cluster, were restored under another name, or are below feature level 13. Otherwise there is
nothing to adopt, and the command succeeds. It can be repeated, and traffic continues.

If the broker groups disagree about users, rules, consumer groups or the access control switches, the command
lists the conflicts, changes nothing and exits with 1. Settle them with the usual commands, or name the broker
group that is right with --prefer: users and rules then become exactly those of that broker group.`,
		Example: "  raftmq cluster adopt --dry-run\n  raftmq cluster adopt\n  raftmq cluster adopt --prefer RaftNode00",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.client.With(cmd, func(ctx context.Context, c *client.Client) error { return o.run(ctx, cmd, c) })
		},
	}
	o.client.Add(cmd, env)
	cmd.Flags().StringVar(&o.cluster, "cluster", "", "`CLUSTER` name, if the NameServers know several")
	cmd.Flags().StringVar(&o.prefer, "prefer", "", "settle conflicts in favour of this `BROKER` group")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the conflicts and what would be adopted")
	return command.WithJSON(cmd)
}

func (o *adoptCommand) run(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
	leaders, err := o.leaders(ctx, c)
	if err != nil {
		return err
	}
	plan, err := admin.PlanAdoption(ctx, leaders, o.prefer)
	if err != nil {
		return err
	}
	if err = plan.Check(); err == nil && !o.dryRun {
		if err := plan.Run(ctx); err != nil {
			return err
		}
	}
	result := adoption{plan, err == nil && !o.dryRun}
	if command.IsJSON(cmd) {
		err = errors.Join(err, command.PrintJSON(cmd, result))
	} else {
		o.print(cmd.OutOrStdout(), result)
	}
	if err != nil {
		return fmt.Errorf("%w\nmake them agree with the usual commands, or add --prefer BROKER", err)
	}
	absent, err := c.Admin().Absent(ctx, o.cluster)
	if err == nil && len(absent) > 0 {
		err = fmt.Errorf("not registered, and so left out: %s\nrun the command again when raftmq cluster status shows a leader", strings.Join(absent, ", "))
	}
	return err
}

// leaders returns the registered broker groups, which must belong to one cluster.
func (o *adoptCommand) leaders(ctx context.Context, c *client.Client) (leaders []admin.Leader, err error) {
	brokers, err := c.Admin().Cluster(ctx, o.cluster)
	if err != nil {
		return nil, err
	}
	if len(brokers) == 0 {
		return nil, errors.New("no broker group is registered; see: raftmq cluster status")
	}
	for _, b := range brokers {
		if b.Cluster != brokers[0].Cluster {
			return nil, command.Usagef("the NameServers know the clusters %s and %s; choose one with --cluster", brokers[0].Cluster, b.Cluster)
		}
		leaders = append(leaders, admin.RegisteredLeader(c, b.Cluster, b.Name))
	}
	return leaders, nil
}

func (o *adoptCommand) print(w io.Writer, a adoption) {
	if len(a.Conflicts) > 0 {
		rows := [][]string{{"KIND", "NAME", "CONFLICT"}}
		for _, c := range a.Conflicts {
			rows = append(rows, []string{c.Kind, c.Name, describeConflict(c)})
		}
		command.Table(w, rows)
	}
	switch adopt := strings.Join(slices.Sorted(slices.Values(a.Adopt)), ", "); {
	case a.Check() != nil:
	case adopt == "":
		fmt.Fprintf(w, "nothing to adopt: the catalog in %s is followed by %s\n", a.CatalogGroup, strings.Join(a.Following, ", "))
	case a.Done:
		fmt.Fprintf(w, "adopted into the catalog in %s: %s\n", a.CatalogGroup, adopt)
	default:
		fmt.Fprintf(w, "would be adopted into the catalog in %s: %s\n", a.CatalogGroup, adopt)
	}
}

func describeConflict(c admin.Conflict) string {
	var variants []string
	for _, groups := range c.Variants {
		variants = append(variants, strings.Join(groups, ", "))
	}
	text := "in " + strings.Join(variants, "; different in ")
	if len(c.Missing) > 0 {
		text += "; missing in " + strings.Join(c.Missing, ", ")
	}
	return text
}
