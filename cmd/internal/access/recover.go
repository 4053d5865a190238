package access

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/machine"
)

const recoverTimeout = 15 * time.Second

func newUserRecover(env command.Environment) *cobra.Command {
	settings := command.Settings{Env: env, AnyNode: true}
	var p password
	cmd := &cobra.Command{
		Use:   "recover USER",
		Short: "Set a super user's lost password with the Raft secret",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Set the password of a super user without a login, and enable the user. Run this on a node: it needs the cluster
file, the Raft secret of the first broker group, and that group's Raft ports. The audit log records the change.`,
		Example: "  raftmq user recover admin --password-file admin.password -c cluster.hcl",
		RunE: func(cmd *cobra.Command, args []string) error {
			if settings.File == "" {
				return command.Usagef("give the node's cluster file with -c FILE")
			}
			c, err := settings.Load(cmd, nil)
			if err != nil {
				return err
			}
			secret, err := p.read(cmd, env, args[0])
			if err != nil {
				return err
			}
			ctx, cancel := command.WithTimeout(cmd.Context(), recoverTimeout)
			defer cancel()
			if err := setPassword(ctx, c, args[0], secret); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "user %s updated\n", args[0])
			return command.PrintJSON(cmd, userChange{args[0], "updated"})
		},
	}

	settings.AddFile(cmd)
	p.add(cmd)
	return command.WithJSON(cmd)
}

// setPassword asks the leader of the catalog group at its Raft port.
func setPassword(ctx context.Context, c *config.Loaded, user, password string) error {
	if len(c.Brokers) == 0 {
		return command.Usagef("the cluster file has no broker group")
	}
	first := c.Brokers[0]
	secret, err := first.Raft.LoadSecret()
	if err != nil {
		return err
	}
	dial := machine.Dial
	if c.TLS.BetweenNodes {
		dial = tlsport.ClientFiles(&c.Config).Dialer()
	}
	catalog := broker.NewCatalogClient(func() broker.CatalogOptions {
		return broker.CatalogOptions{
			Group:     first.Name,
			Secret:    secret,
			Addresses: slices.Concat(c.RaftAddresses(first.Name), c.Join),
		}
	}, dial)
	defer catalog.Close()
	host, _ := os.Hostname() // the audit log does without it
	return catalog.SetSuperUserPassword(ctx, user, password, host)
}
