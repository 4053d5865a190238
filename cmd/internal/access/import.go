package access

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func newImport(env command.Environment) *cobra.Command {
	var f flags
	var dry bool
	cmd := &cobra.Command{
		Use: "import FILE...", Short: "Make users and rules of the plain_acl.yml of RocketMQ 4", Args: command.Usage(cobra.MinimumNArgs(1)),
		Long: `Make the accounts of RocketMQ 4 users here, with their passwords and permissions. It lists what has no equal, such as addresses that need no password.
Run it again after a change of the file: the file's accounts are then as it says, and other users stay.`,
		Example: "  raftmq acl import conf/plain_acl.yml --dry-run\n  raftmq acl import conf/plain_acl.yml conf/acl/*.yml",
		RunE: func(cmd *cobra.Command, args []string) error {
			accounts, err := f.read(cmd, args)
			if err != nil || dry {
				return err
			}
			return f.with(cmd, func(ctx context.Context, l *leaders) error { return l.take(ctx, cmd, accounts) })
		},
	}
	f.add(cmd, env)
	cmd.Flags().BoolVar(&dry, "dry-run", false, "only show what would be made, and what has no equal")
	return cmd
}

// read shows what is in the files, and returns their accounts.
func (f *flags) read(cmd *cobra.Command, names []string) (all []protocol.PlainAccountHeader, err error) {
	rows, lost := [][]string{{"USER", "TYPE", "OTHER TOPICS", "TOPICS", "OTHER GROUPS", "GROUPS"}}, []string{}
	from := map[string]string{}
	for _, name := range names {
		file, err := readPlain(name)
		if err != nil {
			return nil, command.Usagef("%w", err)
		}
		lost = append(lost, file.lost...)
		for _, a := range file.accounts {
			if first := from[a.AccessKey]; first != "" { // RocketMQ takes the first
				lost = append(lost, fmt.Sprintf("%s: account %s is in %s, too, which counts", name, a.AccessKey, first))
				continue
			}
			from[a.AccessKey] = name
			all = append(all, a)
			rows = append(rows, []string{a.AccessKey, typeOf(a.Admin), a.DefaultTopicPerm, command.OrDash(strings.Trim(a.TopicPerms, ",")),
				a.DefaultGroupPerm, command.OrDash(strings.Trim(a.GroupPerms, ","))})
		}
	}
	command.Table(cmd.OutOrStdout(), rows)
	if len(lost) > 0 {
		fmt.Fprintln(cmd.OutOrStdout(), "\nWithout an equal here:")
		for _, l := range lost {
			fmt.Fprintln(cmd.OutOrStdout(), "  "+command.Plain(l))
		}
	}
	return all, nil
}

// take makes the accounts, or changes those that are there.
func (l *leaders) take(ctx context.Context, cmd *cobra.Command, accounts []protocol.PlainAccountHeader) error {
	err := l.change(ctx, func(ctx context.Context, _, addr string) error {
		for i := range accounts {
			if _, err := l.client.Invoke(ctx, addr, protocol.CodeUpdateAndCreateACLConfig, &accounts[i], nil); err != nil {
				return fmt.Errorf("user %s: %w", accounts[i].AccessKey, err)
			}
		}
		return nil
	})
	if err == nil {
		fmt.Fprintf(cmd.OutOrStdout(), "\n%d users are made. What they would be refused: raftmq acl check\n", len(accounts))
	}
	return err
}
