package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func newImport(env command.Environment) *cobra.Command {
	var f flags
	var dry bool
	cmd := &cobra.Command{
		Use:   "import FILE...",
		Short: "Import users and rules from RocketMQ 4's plain_acl.yml",
		Args:  command.Usage(cobra.MinimumNArgs(1)),
		Long: `Create a user for each account of RocketMQ 4, with the password and the permissions that RocketMQ 4.9.8 reads from the files. The command lists every
difference, such as addresses that needed no password and requests that RocketMQ did not check.
Run it again after changing a file: it replaces the rules for topics and consumer groups of the file's accounts, and leaves other users unchanged.
It names the users that it replaces. It skips an account that would change your own password or make you a normal user, and then exits with 1.`,
		Example: "  raftmq acl import conf/plain_acl.yml --dry-run\n  raftmq acl import conf/plain_acl.yml conf/acl/*.yml",
		RunE: func(cmd *cobra.Command, args []string) error {
			accounts, err := f.read(cmd, args)
			result := importResult{Users: []string{}, DryRun: dry}
			if err == nil && !dry {
				err = f.with(cmd, func(ctx context.Context, l *leaders) (err error) {
					if accounts, err = f.compare(ctx, cmd, l, accounts, &result); err != nil {
						return err
					}
					return l.importAccounts(ctx, cmd, accounts)
				})
			}
			if err != nil {
				return err
			}
			for i := range accounts {
				result.Users = append(result.Users, accounts[i].AccessKey)
			}
			if result.Skipped != "" {
				err = fmt.Errorf("account %s is not imported, because it would change the password or type of your own user; "+
					"use raftmq user update, or import it as another super user", command.Plain(result.Skipped))
			}
			return errors.Join(command.PrintJSON(cmd, result), err)
		},
	}

	f.add(cmd, env)
	command.AddEncoding(cmd)
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show the users, rules and differences from RocketMQ without importing anything")
	return command.WithJSON(cmd)
}

// read prints the accounts in the files and how their rights differ from RocketMQ's, and returns the accounts.
func (f *flags) read(cmd *cobra.Command, names []string) ([]protocol.PlainAccountHeader, error) {
	accounts, remarks, err := readPlainFiles(names, command.Encoding(cmd))
	if err != nil {
		return nil, command.Usagef("%w", err)
	}
	rows := [][]string{{"USER", "TYPE", "OTHER TOPICS", "TOPICS", "OTHER GROUPS", "GROUPS"}}
	for _, a := range accounts {
		rows = append(rows, []string{a.AccessKey, admin.UserTypes[a.Admin], a.DefaultTopicPerm, command.OrDash(strings.Trim(a.TopicPerms, ",")),
			a.DefaultGroupPerm, command.OrDash(strings.Trim(a.GroupPerms, ","))})
	}
	out := cmd.OutOrStdout()
	command.Table(out, rows)
	if len(remarks) > 0 {
		fmt.Fprintln(out, "\nDifferences and warnings:")
		for _, remark := range remarks {
			fmt.Fprintln(out, "  "+command.Plain(remark))
		}
	}
	if slices.ContainsFunc(accounts, func(a protocol.PlainAccountHeader) bool { return !a.Admin }) {
		fmt.Fprintf(out, "%s", commonDifferences)
	}
	return accounts, nil
}

// commonDifferences lists the requests that RocketMQ 4.9.8 and raftmq decide differently for any account that is not an
// administrator. TestImportDecidesLikeRocketMQ checks that the list is complete, that each item is true, and that each
// command grants what it says.
const commonDifferences = `
Differences from RocketMQ 4.9.8 for all normal users:
  RocketMQ allowed any account these requests. Here each needs a rule; run the command below it to create the rule:
    batch sends, ending transactions, locks, pop, offset queries, viewing by ID and sending back, beyond the account's own topics and consumer groups
      raftmq acl allow USER pub,sub Topic:NAME Group:NAME
    reading status, consumer progress and configuration (get also allows looking up messages by key and ID)
      raftmq acl allow USER get,list '*'
    resetting offsets and resuming transaction checks (update also allows changing the topic and the consumer group)
      raftmq acl allow USER sub,update Topic:NAME Group:NAME
    changing accounts, copying offsets and cleaning up (update also allows changing the broker's configuration)
      raftmq acl allow USER update 'Cluster:*'
    A new rule replaces the user's rules for the same resource, and another import replaces all rules for topics and consumer groups.
  Sending to %RETRY%GROUP needs SUB on GROUP. RocketMQ checked the sender's producer group instead, or nothing.
  So that replies work, users may publish to the cluster's reply topic. That includes ordinary sends, which RocketMQ checked.
`

// compare names the existing users that the accounts replace. It returns the accounts without one that would lock the
// caller out.
func (f *flags) compare(ctx context.Context, cmd *cobra.Command, l *leaders, accounts []protocol.PlainAccountHeader,
	result *importResult) (safe []protocol.PlainAccountHeader, _ error) {
	caller, err := f.Login()
	if err != nil {
		return nil, err
	}
	types, err := l.userTypes(ctx)
	if err != nil { // an import needs neither the right to list users nor every broker group
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: the existing users could not be listed; any with the name of an account is replaced")
	}

	for _, a := range accounts {
		was, exists := types[a.AccessKey]
		isCaller := a.AccessKey == caller.AccessKey && (exists || err != nil)
		isDemoted := was == admin.UserTypes[true] && !a.Admin
		if isCaller && (isDemoted || a.SecretKey != caller.SecretKey) {
			result.Skipped = a.AccessKey
			continue
		}
		if exists {
			result.Replaced = append(result.Replaced, a.AccessKey)
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: user %s exists; the import replaces its password, type and rules\n", command.Plain(a.AccessKey))
		}
		safe = append(safe, a)
	}
	return safe, nil
}

// userTypes returns the types of the users, by name. It leaves half of the time for what follows.
func (l *leaders) userTypes(ctx context.Context) (map[string]string, error) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := command.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()

	types := map[string]string{}
	err := l.Each(ctx, func(ctx context.Context, leader admin.Leader) error {
		var users protocol.UserList
		err := leader.Query(ctx, protocol.CodeAuthListUser, &protocol.UserListHeader{}, &users)
		for _, u := range users {
			types[u.Username] = u.UserType
		}
		return err
	}).Err()
	return types, err
}

// importAccounts creates or updates the accounts.
func (l *leaders) importAccounts(ctx context.Context, cmd *cobra.Command, accounts []protocol.PlainAccountHeader) error {
	err := l.change(ctx, func(ctx context.Context, leader admin.Leader) error {
		for i := range accounts {
			if _, err := leader.Invoke(ctx, protocol.CodeUpdateAndCreateACLConfig, &accounts[i], nil); err != nil {
				return fmt.Errorf("user %s: %w", accounts[i].AccessKey, err)
			}
		}
		return nil
	})
	if err == nil {
		fmt.Fprintf(cmd.OutOrStdout(), "\n%d users imported. To see which of their requests would be refused, run: raftmq acl check\n", len(accounts))
	}
	return err
}

// importResult is the JSON output of raftmq acl import.
type importResult struct {
	Users    []string `json:"users"`
	Replaced []string `json:"replaced,omitempty"` // those of Users that existed
	Skipped  string   `json:"skipped,omitempty"`  // the caller's account
	DryRun   bool     `json:"dry_run,omitempty"`
}
