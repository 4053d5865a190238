package access

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// copier is one run of raftmq acl copy.
type copier struct {
	flags
	from      string
	fromUser  command.Credentials
	fromTLSCA string
}

// account is a user of RocketMQ 5 with its rules.
type account struct {
	protocol.UserInfo
	policies []protocol.PolicyInfo
	cluster  string // the name of its cluster, if a rule needs that
	version  int32  // of its broker, as an ordinal of MQVersion
}

// copiedUser is one entry in the output of raftmq acl copy.
type copiedUser struct {
	User       string `json:"user"`
	Type       string `json:"type"`   // in the old cluster
	Result     string `json:"result"` // created, exists, kept or failed
	RulesAdded int    `json:"rules_added"`
	Note       string `json:"note,omitempty"`

	Differences []difference `json:"differences,omitempty"` // in its rights, after the copy
	LeftOut     []string     `json:"left_out,omitempty"`    // the resources of its rules for other clusters
}

func newCopy(env command.Environment) *cobra.Command {
	var c copier
	cmd := &cobra.Command{
		Use:   "copy --from BROKER [USER...]",
		Short: "Copy users and rules from a running broker of RocketMQ 5",
		Args:  cobra.ArbitraryArgs,
		Long: `Create the users of a RocketMQ 5 broker, or the named ones, in this cluster, with their passwords and rules.

The command replaces nothing. A user who exists with the same password, type and status gets the rules for the
resources for which it has none. Your own user, and any other existing one, is kept as it is and gets no rules.
To replace a user, delete it first.

Rules for the old cluster's name get the name of this one. Warnings say what each user may then do in only one of
the two clusters, and name the users that only this cluster has.

RocketMQ sends the passwords as plain text, so use --from-tls-ca on a network that you do not trust.`,
		Example: "  raftmq acl copy --from 10.0.0.1:10911 --from-access-key rocketmq --from-secret-key-file old.password",
		RunE:    func(cmd *cobra.Command, names []string) error { return c.run(cmd, names) },
	}
	c.add(cmd, env)
	c.fromUser.AddFrom(cmd)
	cmd.Flags().StringVar(&c.from, "from", "", "`ADDRESS` of a broker of the old cluster")
	cmd.Flags().StringVar(&c.fromTLSCA, "from-tls-ca", "", "connect to the old cluster with TLS, trusting the CA bundle in `FILE`")
	return command.WithJSON(cmd)
}

func (c *copier) run(cmd *cobra.Command, names []string) error {
	if _, _, err := net.SplitHostPort(c.from); err != nil {
		return command.Usagef("--from needs the address of one broker of the old cluster, e.g. --from 10.0.0.1:10911")
	}
	caller, err := c.Login()
	if err != nil {
		return err
	}
	accounts, err := c.fetch(cmd, names)
	if err != nil {
		return fmt.Errorf("the old cluster: %w", err)
	}

	results := []copiedUser{}
	var onlyHere []string
	err = c.Connect(func(to *client.Client) (failures error) {
		for _, a := range accounts {
			result := copiedUser{User: a.Username, Type: a.UserType}
			err := c.copyAccount(cmd.Context(), to, a, a.Username == caller.AccessKey, &result)
			if err != nil {
				result.Result = "failed"
				failures = errors.Join(failures, fmt.Errorf("user %s: %w", command.Plain(a.Username), err))
			}
			results = append(results, result)
			if err != nil && (!errors.As(err, new(*client.ResponseError)) || client.IsUnknownUser(err)) {
				break // the others would fail too
			}
		}
		if len(names) == 0 && failures == nil {
			onlyHere, failures = c.otherUsers(cmd.Context(), to, accounts, caller.AccessKey)
		}
		return failures
	})

	printCopied(cmd.OutOrStdout(), results)
	warnOfDifferences(cmd.ErrOrStderr(), results, onlyHere)
	return errors.Join(err, command.PrintJSON(cmd, results))
}

// fetch reads the named accounts, or all, from the old broker. The password of a context is never used there.
func (c *copier) fetch(cmd *cobra.Command, names []string) ([]account, error) {
	user := &c.fromUser
	if !user.Given() {
		user = c.UserFlags()
	}
	login, err := user.Load(c.Env.Environ)
	if err != nil {
		return nil, err
	}
	dial, err := command.DialerWith("--from-tls-ca", c.fromTLSCA)
	if err != nil {
		return nil, err
	}
	old, err := client.New(client.Options{
		NameServers: []string{c.from}, // required, but never asked
		Dial:        c.Env.Bind(dial),
		Timeout:     c.Timeout,
		AccessKey:   login.AccessKey,
		SecretKey:   login.SecretKey,
	})
	if err != nil {
		return nil, command.Usagef("--from: %w", err)
	}
	defer old.Close()

	ctx, cancel := command.WithTimeout(cmd.Context(), c.Timeout)
	defer cancel()
	accounts, err := readAccounts(ctx, admin.LeaderAt(old, c.from), names, cmd.ErrOrStderr())
	switch {
	case client.IsCode(err, protocol.RequestCodeNotSupported):
		err = fmt.Errorf("%w\n--from must name a broker of RocketMQ 5.3 or later, not a NameServer; for plain_acl.yml, use raftmq acl import", err)
	case client.IsCode(err, protocol.NoPermission):
		err = fmt.Errorf("%w\n--from-access-key and --from-secret-key-file must name a super user of the old cluster", err)
	case err == nil && slices.ContainsFunc(accounts, account.namesCluster):
		var cluster string
		cluster, err = clusterOfBroker(ctx, old, c.from)
		for i := range accounts {
			accounts[i].cluster = cluster
		}
	}
	return accounts, err
}

func readAccounts(ctx context.Context, broker admin.Leader, names []string, warnings io.Writer) (accounts []account, _ error) {
	users, version, err := usersOfBroker(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(users, func(u protocol.UserInfo) bool { return u.Username == name }) {
			return nil, command.Usagef("there is no user %q", name)
		}
	}

	var rules protocol.ACLList
	err = broker.Query(ctx, protocol.CodeAuthListACL, &protocol.ACLListHeader{}, &rules)
	if hasRemark(err, "MetadataProvider is not configured") {
		fmt.Fprintln(warnings, "warning: the old broker stores no rules; before raftmq acl on, give its normal users some with raftmq acl allow")
	} else if err != nil {
		return nil, err
	}
	policies := map[string][]protocol.PolicyInfo{}
	for _, of := range rules {
		policies[of.Subject] = of.Policies
	}

	for _, u := range users {
		if len(names) > 0 && !slices.Contains(names, u.Username) {
			continue
		}
		if u.Password == "" {
			return nil, fmt.Errorf("the broker does not return the password of %q; if it is raftmq, use raftmq export and raftmq apply", u.Username)
		}
		accounts = append(accounts, account{UserInfo: u, policies: policies[admin.UserSubject+u.Username], version: version})
	}
	return accounts, nil
}

// usersOfBroker returns a broker's users, and the version that its response announces.
func usersOfBroker(ctx context.Context, broker admin.Leader) (users protocol.UserList, version int32, _ error) {
	resp, err := broker.Invoke(ctx, protocol.CodeAuthListUser, &protocol.UserListHeader{}, nil)
	if err != nil || len(resp.Body) == 0 {
		return nil, 0, err
	}
	err = users.Decode(resp.Body)
	return users, resp.Version, err
}

func hasRemark(err error, text string) bool {
	var refused *client.ResponseError
	return errors.As(err, &refused) && strings.Contains(refused.Remark, text)
}

// copyAccount creates one user and adds its rules, within --timeout. It can be repeated after a failure, because a
// broker accepts the creation of a user that it already has in the same form.
func (c *copier) copyAccount(ctx context.Context, to *client.Client, a account, isCaller bool, result *copiedUser) error {
	ctx, cancel := command.WithTimeout(ctx, c.Timeout)
	defer cancel()
	all, err := admin.Registered(ctx, to, c.cluster)
	if err != nil {
		return err
	}
	l := &leaders{all, to, c.cluster}
	exists, present, err := l.account(ctx, a.Username)
	if err != nil {
		return err
	}
	cluster, err := l.clusterName(ctx)
	if err != nil {
		return err
	}
	if cluster == "" && a.namesCluster() {
		return command.Usagef("its rules name a cluster, and the NameServers have several; add --cluster")
	}

	result.Result = "kept"
	if exists && isCaller {
		result.Note = "it is your own user"
		return nil
	}
	if err := l.change(ctx, admin.CreateUser(a.UserInfo)); hasRemark(err, "The user is existed") {
		result.Note = "it has another password, type or status here; to replace it, delete it first"
		return nil
	} else if err != nil {
		return err
	}
	result.Result = "created"
	if exists {
		result.Result = "exists"
	}

	var wanted []protocol.PolicyInfo
	wanted, result.LeftOut = a.policiesFor(cluster)
	missing, added, kept := missingRules(wanted, present)
	if kept > 0 {
		result.Note = fmt.Sprintf("it keeps its rules for %d of the resources", kept)
	}
	if added > 0 {
		info := protocol.ACLInfo{Subject: admin.UserSubject + a.Username, Policies: missing}
		if err := l.change(ctx, admin.Request(protocol.CodeAuthCreateACL, &protocol.ACLHeader{Subject: info.Subject}, info.Encode())); err != nil {
			return fmt.Errorf("it exists now, but its rules were not copied: %w", err)
		}
	}
	result.RulesAdded = added

	if !strings.EqualFold(a.UserType, "Super") {
		both := rights{theirs: parseRules(a.policies, a.cluster), ours: parseRules(slices.Concat(present, missing), cluster)}
		result.Differences = both.differences(operationsOf(a.version))
	}
	return nil
}

// otherUsers returns the users of this cluster that the old one does not have, except for the caller.
func (c *copier) otherUsers(ctx context.Context, to *client.Client, old []account, caller string) (names []string, _ error) {
	ctx, cancel := command.WithTimeout(ctx, c.Timeout)
	defer cancel()
	all, err := admin.Registered(ctx, to, c.cluster)
	if err != nil {
		return nil, err
	}
	err = all.Each(ctx, func(ctx context.Context, leader admin.Leader) error {
		var users protocol.UserList
		err := leader.Query(ctx, protocol.CodeAuthListUser, &protocol.UserListHeader{}, &users)
		for _, u := range users {
			if u.Username != caller && !slices.ContainsFunc(old, func(a account) bool { return a.Username == u.Username }) {
				names = append(names, u.Username)
			}
		}
		return err
	}).Err()
	if client.IsCode(err, protocol.NoPermission) { // the copy itself needs no such right
		err = nil
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// ruleKey identifies a rule of a user.
type ruleKey struct{ policyType, resource string }

// account reports whether any broker group has a user, and with which rules.
func (l *leaders) account(ctx context.Context, name string) (exists bool, policies []protocol.PolicyInfo, err error) {
	err = l.Each(ctx, func(ctx context.Context, leader admin.Leader) error {
		if has, err := admin.HasUser(ctx, leader, name); err != nil || !has {
			return err
		}
		exists = true

		var info protocol.ACLInfo
		err := leader.Query(ctx, protocol.CodeAuthGetACL, &protocol.ACLHeader{Subject: admin.UserSubject + name}, &info)
		more, _, _ := missingRules(info.Policies, policies)
		policies = append(policies, more...)
		return err
	}).Err()
	return exists, policies, err
}

// missingRules returns the wanted rules that replace no present one, and counts them and the others.
func missingRules(wanted, policies []protocol.PolicyInfo) (missing []protocol.PolicyInfo, added, kept int) {
	present := map[ruleKey]bool{}
	for _, p := range policies {
		for _, e := range p.Entries {
			present[ruleKey{p.PolicyType, e.Resource}] = true
		}
	}
	for _, p := range wanted {
		entries := slices.DeleteFunc(slices.Clone(p.Entries), func(e protocol.PolicyEntryInfo) bool { return present[ruleKey{p.PolicyType, e.Resource}] })
		added += len(entries)
		kept += len(p.Entries) - len(entries)
		if len(entries) > 0 {
			missing = append(missing, protocol.PolicyInfo{PolicyType: p.PolicyType, Entries: entries})
		}
	}
	return missing, added, kept
}

func printCopied(out io.Writer, results []copiedUser) {
	rows := [][]string{{"USER", "TYPE", "RESULT", "RULES ADDED", "NOTE"}}
	for _, r := range results {
		rows = append(rows, []string{r.User, r.Type, r.Result, strconv.Itoa(r.RulesAdded), command.OrDash(r.Note)})
	}
	command.Table(out, rows)
}

// warnOfDifferences has a line for each user and direction, and one for what RocketMQ checks less for all users.
func warnOfDifferences(out io.Writer, results []copiedUser, onlyHere []string) {
	warn := func(format, user string, list []string, separator string) {
		if len(list) > 0 {
			fmt.Fprintln(out, "warning:", command.Plain(strings.Replace(format, "USER", user, 1)+strings.Join(list, separator)))
		}
	}
	var unchecked []string
	for _, r := range results {
		var more, less []string
		for _, d := range r.Differences {
			switch {
			case d.AllowsMore:
				more = append(more, d.String())
			case !d.isUnchecked:
				less = append(less, d.String())
			case !slices.Contains(unchecked, d.What):
				unchecked = append(unchecked, d.What)
			}
		}
		warn("only here may user USER ", r.User, more, "; ")
		warn("only in RocketMQ may user USER ", r.User, less, "; ")
		warn("user USER has rules for other clusters, which are left out: ", r.User, r.LeftOut, ", ")
	}
	warn("RocketMQ checks fewer rules than this cluster before it lets users ", "", unchecked, "; ")
	warn("only this cluster has the users ", "", onlyHere, ", ")
}
