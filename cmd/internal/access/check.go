package access

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/admin"
)

// checking is the members' report on the requests that access control does not allow.
type checking struct{ *console.Checking }

func isPlainConnection(r console.Refused) bool { return r.Request == console.PlainConnection }

// denied returns the requests that access control does not allow.
func (c *checking) denied() []console.Refused {
	return slices.DeleteFunc(slices.Clone(c.Requests), isPlainConnection)
}

func (c *checking) printPlainClients(out io.Writer) {
	rows := [][]string{{"CLIENT", "LAST"}}
	for _, r := range c.Requests {
		if isPlainConnection(r) {
			rows = append(rows, []string{r.Client, r.Last.Local().Format(time.TimeOnly)})
		}
	}
	if len(rows) > 1 {
		fmt.Fprintln(out, "\nClients without TLS, which only tls.plain_clients admits:")
		command.Table(out, rows)
		fmt.Fprintln(out, "The 4.x clients for Go, Node and C++ have no TLS. While you use them, keep tls.plain_clients; logins can be enforced all the same.")
	}
}

func (c *checking) print(cmd *cobra.Command) {
	out := cmd.OutOrStdout()
	switch {
	case c.Users == 0:
		fmt.Fprintln(out, "There are no users, so all requests are allowed. Create one with raftmq user create.")
	case c.On:
		fmt.Fprintln(out, "Access control is on. Recently refused requests:")
	default:
		fmt.Fprintln(out, "Access control is off. Recent requests that it would have refused:")
	}
	if denied := c.denied(); len(denied) > 0 {
		rows := [][]string{{"COUNT", "LAST", "USER", "CLIENT", "REQUEST", "WHY"}}
		for _, r := range denied {
			rows = append(rows, []string{strconv.FormatInt(r.Count, 10), r.Last.Local().Format(time.TimeOnly), command.OrDash(r.User), r.Client, r.Request, r.Why})
		}
		command.Table(out, rows)
	} else if c.Users > 0 {
		fmt.Fprintln(out, "none")
	}
	c.printPlainClients(out)
	for _, s := range c.Silent {
		fmt.Fprintf(cmd.ErrOrStderr(), "not queried: %s\n", command.Plain(command.Readable(s)))
	}
	c.printGaps(cmd)
}

func (c *checking) printGaps(cmd *cobra.Command) {
	for _, gap := range c.Gaps {
		fmt.Fprintln(cmd.ErrOrStderr(), "note:", command.Plain(gap.Text))
	}
}

func newCheck(env command.Environment) *cobra.Command {
	var a command.Admin
	var output command.Output
	var since time.Duration
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Show recent requests that were refused, or would be refused",
		Args:  command.Usage(cobra.NoArgs),
		Long: `Show the requests that any member of the cluster refused in the last 15 minutes. While authentication and
authorization are off, show the requests that would have been refused. Members record them as soon as the
first user exists. While tls.plain_clients is set, also show the clients that connect without TLS.
Notes say which time and which processes the list does not cover.`,
		Example: "  raftmq acl check\n  raftmq acl check -c cluster.hcl -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := output.Check(); err != nil {
				return err
			}
			_, c, err := found(cmd, &a, since)
			if err != nil {
				return err
			}
			return output.Print(cmd, c, func() { c.print(cmd) })
		},
	}

	a.AddPorts(cmd, env)
	a.NeedToken()
	output.Add(cmd)
	cmd.Flags().DurationVar(&since, "since", 0, "show only what was last seen within this `DURATION`")
	return cmd
}

// found looks at the cluster and asks its members about the last period, or about all that they remember if it is 0.
func found(cmd *cobra.Command, a *command.Admin, period time.Duration) (*console.Nodes, *checking, error) {
	f, err := a.Look(cmd)
	if err != nil {
		return nil, nil, err
	}
	if period > 0 {
		return f, &checking{f.RefusedWithin(cmd.Context(), period)}, nil
	}
	return f, &checking{f.Refused(cmd.Context(), "", "")}, nil
}

func newSwitch(env command.Environment, on bool) *cobra.Command {
	var a command.Admin
	var yes bool
	cmd := &cobra.Command{
		Use:     "off",
		Short:   "Turn authentication and authorization off",
		Example: "  raftmq acl off",
		Args:    command.Usage(cobra.NoArgs),
		Long: `Turn authentication and authorization off in all broker groups. Users and rules are kept. Requires a super
user.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			login, err := a.Login()
			if err != nil {
				return err
			}
			f, known, err := found(cmd, &a, 0)
			if err != nil {
				return err
			}
			if on && !yes {
				if err := known.agreed(cmd, env); err != nil {
					return err
				}
			}

			dial, err := a.Dialer()
			if err != nil {
				return err
			}
			c, err := client.New(client.Options{
				Dial:      dial,
				AccessKey: login.AccessKey,
				SecretKey: login.SecretKey,
				Action:    rand.Text(),
			})
			if err != nil {
				return err
			}
			defer c.Close()

			if err := set(cmd, c, f, on); err != nil {
				return login.Explain(err)
			}
			return command.PrintJSON(cmd, switched{on, f.Groups()})
		},
	}

	a.AddPorts(cmd, env)
	a.NeedToken()
	if on {
		cmd.Use, cmd.Short = "on", "Turn authentication and authorization on"
		cmd.Long = `Show the recent requests that would have been refused, ask for confirmation if there are any, and turn
authentication and authorization on in all broker groups.
Requires a super user, so that somebody can turn them off again: use --access-key, or set ROCKETMQ_ACCESS_KEY
and ROCKETMQ_SECRET_KEY.`
		cmd.Example = "  raftmq acl on --access-key admin --secret-key-file admin.secret\n  raftmq acl on --yes"
		cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	}
	return command.WithJSON(cmd)
}

// agreed returns nil if nothing that is sent now would be refused, or a person accepts it.
func (c *checking) agreed(cmd *cobra.Command, env command.Environment) error {
	if c.On || c.Users == 0 {
		return nil
	}
	if len(c.denied())+len(c.Silent) == 0 {
		c.printGaps(cmd)
		return nil
	}
	c.print(cmd)
	if !command.IsTerminal(env.Stdin) {
		return command.Usagef("nothing was changed; add --yes to turn access control on and refuse these requests")
	}
	if !command.Confirm(env.Stdin, cmd.ErrOrStderr(), "Refuse such requests from now on?") {
		return errors.New("nothing was changed")
	}
	return nil
}

// set has the requests of all groups checked or not.
func set(cmd *cobra.Command, c *client.Client, f *console.Nodes, on bool) error {
	var failures []error
	var done []string
	for _, group := range f.Groups() {
		if err := setAt(cmd.Context(), c, f, group, on); err != nil {
			failures = append(failures, fmt.Errorf("broker group %s: %w", group, err))
			continue
		}
		done = append(done, group+": ")
	}
	if len(failures)+len(f.Unseen()) == 0 && command.IsTerminal(cmd.OutOrStdout()) { // scripts rely on a line for each broker group
		done = []string{""}
	}
	mode := "off"
	if on {
		mode = "on"
	}
	for _, prefix := range done {
		fmt.Fprintf(cmd.OutOrStdout(), "%saccess control is %s\n", prefix, mode)
	}
	for _, group := range f.Unseen() {
		failures = append(failures, fmt.Errorf("broker group %s: nothing was changed there, because none of its admin ports is reachable; specify one with --admin, or run the command on one of its nodes", group))
	}
	return client.JoinFailures(len(f.Groups())+len(f.Unseen()), failures)
}

// setAt asks any member that answers; followers pass it on to their leader.
func setAt(ctx context.Context, c *client.Client, f *console.Nodes, group string, on bool) error {
	ctx, cancel := command.WithTimeout(ctx, command.ElectionWait)
	defer cancel()
	return client.Insist(ctx, func() error {
		err := errors.New("no member has a client address")
		for i := range f.Members {
			m := &f.Members[i]
			if m.Group != group || m.Address == "" {
				continue
			}
			var answered *client.ResponseError
			if err = admin.SwitchAccessControl(on)(ctx, admin.LeaderAt(c, m.Address)); err == nil || errors.As(err, &answered) {
				return err
			}
		}
		return err
	})
}

// switched is the JSON output of raftmq acl on and off.
type switched struct {
	On     bool     `json:"on"`
	Groups []string `json:"groups"`
}
