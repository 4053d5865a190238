package contextcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// New returns the command "raftmq context".
func New(env command.Environment) *cobra.Command {
	return command.Group("context", "Save the addresses and credentials of a cluster under a name", `  raftmq context set prod -n 10.0.0.10:9876 --admin 10.0.0.10:8082
  raftmq context use prod
  raftmq topic list --context staging`,
		newSet(env), newUse(env), newList(env), newDelete(env))
}

// listed is one element of the JSON output of raftmq context list.
type listed struct {
	command.Context
	Current bool `json:"current"`
}

func newList(env command.Environment) *cobra.Command {
	var output command.Output
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List contexts",
		Example: "  raftmq context list\n  raftmq context list -o json",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := command.LoadContexts(env.Environ)
			if err != nil {
				return err
			}
			contexts := []listed{}
			rows := [][]string{{"NAME", "CURRENT", "NAMESRV", "ADMIN", "USER"}}
			for _, name := range all.Names() {
				c := listed{all.ByName[name], name == all.Current}
				c.Name = name
				contexts = append(contexts, c)
				current := "-"
				if c.Current {
					current = "yes"
				}
				rows = append(rows, []string{name, current, command.OrDash(c.Namesrv), command.OrDash(strings.Join(c.Admin, ",")), command.OrDash(c.AccessKey)})
			}
			warnIfOverridden(cmd, env, all)
			return output.Print(cmd, contexts, func() { command.Table(cmd.OutOrStdout(), rows) })
		},
	}

	output.Add(cmd)
	return cmd
}

func newUse(env command.Environment) *cobra.Command {
	var output command.Output
	var none bool
	cmd := &cobra.Command{
		Use:               "use [NAME]",
		Short:             "Select the context that commands use",
		Example:           "  raftmq context use prod\n  raftmq context use --none",
		Args:              command.Usage(cobra.MaximumNArgs(1)),
		ValidArgsFunction: command.CompleteContexts(env.Environ),
		RunE: func(cmd *cobra.Command, args []string) error {
			if none == (len(args) == 1) {
				return command.Usagef("specify either the name of a context or --none")
			}
			return edit(cmd, env, &output, func(all *command.Contexts) (err error) {
				all.Current = strings.Join(args, "")
				if !none {
					_, err = all.Find(all.Current)
				}
				return err
			})
		},
	}
	output.Add(cmd)
	cmd.Flags().BoolVar(&none, "none", false, "select no context, so that commands use the default addresses")
	return cmd
}

func newDelete(env command.Environment) *cobra.Command {
	var output command.Output
	cmd := &cobra.Command{
		Use:               "delete NAME",
		Short:             "Delete a context",
		Example:           "  raftmq context delete staging",
		Args:              command.Usage(cobra.ExactArgs(1)),
		ValidArgsFunction: command.CompleteContexts(env.Environ),
		RunE: func(cmd *cobra.Command, args []string) error {
			return edit(cmd, env, &output, func(all *command.Contexts) error {
				_, err := all.Find(args[0])
				delete(all.ByName, args[0])
				if all.Current == args[0] {
					all.Current = ""
				}
				return err
			})
		},
	}
	output.Add(cmd)
	return cmd
}

// selection is the JSON output of the commands that change the context file.
type selection struct {
	Current  string   `json:"current"`
	Contexts []string `json:"contexts"`
}

// edit saves the context file if change succeeds, and prints which context is current.
func edit(cmd *cobra.Command, env command.Environment, output *command.Output, change func(*command.Contexts) error) error {
	if err := output.Check(); err != nil {
		return err
	}
	all, err := command.LoadContexts(env.Environ)
	if err != nil {
		return err
	}
	if err := change(all); err != nil {
		return err
	}
	if err := all.Save(); err != nil {
		return err
	}
	warnIfOverridden(cmd, env, all)
	return output.Print(cmd, selection{all.Current, append([]string{}, all.Names()...)}, func() {
		fmt.Fprintf(cmd.OutOrStdout(), "saved; current context: %s\n", cmp.Or(all.Current, "(none)"))
	})
}

func warnIfOverridden(cmd *cobra.Command, env command.Environment, all *command.Contexts) {
	if all.Current != "" && all.ByName[all.Current].IsOverridden(env.Environ) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: commands ignore the current context while NAMESRV_ADDR names other NameServers")
	}
}
