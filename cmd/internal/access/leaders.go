package access

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
)

// flags are shared by the commands that send requests to the leaders.
type flags struct {
	command.Client
	cluster string
}

func (f *flags) add(cmd *cobra.Command, env command.Environment) {
	f.Client.Add(cmd, env)
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "`CLUSTER` name (default: all registered clusters)")
}

// leaders sends requests to the leaders of all broker groups of a cluster.
type leaders struct {
	admin.Leaders
	client  *client.Client
	cluster string
}

func (f *flags) with(cmd *cobra.Command, do func(context.Context, *leaders) error) error {
	return f.With(cmd, func(ctx context.Context, c *client.Client) error {
		all, err := admin.Registered(ctx, c, f.cluster)
		if err != nil {
			return err
		}
		return do(ctx, &leaders{all, c, f.cluster})
	})
}

func (l *leaders) change(ctx context.Context, op admin.Operation) error {
	return admin.ChangeAll(ctx, l.client, l.cluster, op)
}

// presence lists the broker groups that have each user or rule.
type presence map[string][]string // by the text of the user or rule

// note names the broker groups that lack a user or rule. It returns "" if all have it.
func (m presence) note(what string, groups []string) string {
	var without []string
	for _, g := range groups {
		if !slices.Contains(m[what], g) {
			without = append(without, g)
		}
	}
	if len(without) == 0 {
		return ""
	}
	return "not in " + strings.Join(without, ", ")
}
