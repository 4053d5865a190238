package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

type applyCommand struct {
	flags
	files                      []string
	dry, prune, yes, allowLoss bool
}

// NewApply returns the command "raftmq apply".
func NewApply(env command.Environment) *cobra.Command {
	o := &applyCommand{}
	cmd := &cobra.Command{
		Use:   "apply -f FILE",
		Short: "Make topics, consumer groups, users, rules and quotas match a file",
		Args:  command.Usage(cobra.NoArgs),
		Long: `Create and update what a YAML or HCL file declares, and print the difference. The whole file is checked
before anything changes, and a second run changes nothing. raftmq export writes such a file:

  scope: [shop*]
  topic:
    - {name: shop-orders, queues: 4, retention: 1d}
  group:
    - {name: shop-billing, max_retries: 3}
  user:
    - name: shop
      password: ${SHOP_PASSWORD}  # or password_file
      rule:
        - {resource: "Topic:shop-orders", allow: [pub]}
  quota:
    - {subject: "User:shop", send_messages: 1000}

A setting that is left out returns to its default. The exceptions keep their present values: a topic's queues
and fixed layout, paused, pop, disabled and passwords, among others. docs/apply.md lists all keys.

A file with a scope touches only the names in it, and its users lose the rules that it does not list.

--prune deletes what the file lacks, but only in its scope and of the kinds that it has, and never your own
user. Deleting unread messages needs --allow-loss. A file without a scope covers the whole cluster; then only
messages that connected consumers still have to read need --allow-loss or --yes.`,
		Example: "  raftmq apply -f shop.yaml --dry-run\n  raftmq apply -f topics.hcl -f users.hcl --prune",
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}

	o.add(cmd, env)
	cmd.Flags().StringArrayVarP(&o.files, "file", "f", nil, "YAML or HCL `FILE`, or - for standard input; may be repeated")
	cmd.MarkFlagFilename("file", "yaml", "yml", "hcl")
	command.AddEncoding(cmd)
	cmd.Flags().BoolVar(&o.dry, "dry-run", false, "check the file and show the difference without changing anything")
	cmd.Flags().BoolVar(&o.prune, "prune", false, "delete what the file lacks")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask on a terminal before --prune deletes; without a scope, also delete topics that are being read")
	cmd.Flags().BoolVar(&o.allowLoss, "allow-loss", false, "accept changes that hide or delete unread messages, or expire stored ones")
	return command.WithJSON(cmd)
}

// result is the JSON output of raftmq apply, also after a step has failed.
type result struct {
	Changes    []*change      `json:"changes"`
	Unchanged  int            `json:"unchanged"`
	Undeclared map[string]int `json:"undeclared,omitempty"`
	DryRun     bool           `json:"dry_run,omitempty"`
}

func (o *applyCommand) run(cmd *cobra.Command) error {
	if len(o.files) == 0 {
		return command.Usagef("missing flag -f FILE; raftmq export writes such a file")
	}
	f, err := readFiles(cmd, o.Env.Environ, o.files)
	if err != nil {
		return err
	}
	if o.prune && !f.scoped {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: the file has no scope, so --prune covers the whole cluster; a line such as scope: [shop-*] limits it")
	}

	return o.Connect(func(c *client.Client) error {
		p, err := o.plan(cmd, c, f)
		if err != nil {
			return err
		}

		r := result{p.changes(), p.unchanged, p.undeclared, o.dry}
		for _, c := range r.Changes {
			if _, err := fmt.Fprintln(cmd.OutOrStdout(), command.Plain(c.String())); err != nil {
				return err
			}
		}
		for _, warning := range p.warnings {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		}

		if !o.dry {
			asks := o.prune && r.count(actionDelete) > 0 && !o.yes && command.IsTerminal(cmd.InOrStdin())
			if asks && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "Apply these changes, and delete what is marked with -?") {
				return command.Usagef("nothing was changed; answer y, or add --yes")
			}
			err = p.execute(cmd.Context(), newProgress(cmd, "applying", len(r.Changes)))
		}
		if err == nil {
			r.printSummary(cmd)
		}
		return errors.Join(err, command.PrintJSON(cmd, r))
	})
}

func (o *applyCommand) plan(cmd *cobra.Command, via *client.Client, f *declaration) (*plan, error) {
	c, err := o.read(cmd.Context(), via)
	if err != nil {
		return nil, err
	}
	c.includeDeclared(&f.file)
	var existing []string
	for _, t := range f.Topics {
		if c.topics[t.Name] != nil {
			existing = append(existing, t.Name)
		}
	}
	if err := c.readRoutes(cmd.Context(), cmd, existing); err != nil {
		return nil, err
	}
	p := &plan{cluster: c, file: f, self: via.User(), prune: o.prune, yes: o.yes, allowLoss: o.allowLoss}
	return p, p.make(cmd.Context())
}

// execute runs the steps until one fails.
func (p *plan) execute(ctx context.Context, bar *progress) error {
	defer bar.clear()
	for when := range phases {
		limit := 1
		if slices.Contains([]phase{putTopics, deleteGroups, deleteTopics}, when) {
			limit = atOnce
		}
		err := forEach(p.steps[when], limit, func(s step) error {
			if err := s.run(ctx); err != nil && len(s.changes) > 1 {
				return fmt.Errorf("%s %s and %d more: %w", s.changes[0].Kind, s.changes[0].Name, len(s.changes)-1, err)
			} else if err != nil {
				return fmt.Errorf("%s %s: %w", s.changes[0].Kind, s.changes[0].Name, err)
			}
			for _, c := range s.changes {
				c.Done = true
			}
			bar.add(len(s.changes))
			return nil
		})
		if err != nil {
			return fmt.Errorf("%w\n%d of %d changes are complete; run the command again for the rest", err, bar.done, bar.total)
		}
	}
	return nil
}

func (r *result) count(action string) (n int) {
	for _, c := range r.Changes {
		if c.Action == action {
			n++
		}
	}
	return n
}

func (r *result) printSummary(cmd *cobra.Command) {
	format := "%d created, %d updated, %d deleted, %d unchanged\n"
	if r.DryRun {
		format = "dry run: %d to create, %d to update, %d to delete, %d unchanged\n"
	}
	fmt.Fprintf(cmd.OutOrStdout(), format, r.count(actionCreate), r.count(actionUpdate), r.count(actionDelete), r.Unchanged)
	var kept []string
	for _, kind := range sortedKeys(r.Undeclared) {
		kept = append(kept, fmt.Sprintf("%ss: %d", kind, r.Undeclared[kind]))
	}
	if kept != nil {
		fmt.Fprintf(cmd.OutOrStdout(), "kept, but not in the file (%s); --prune --dry-run lists them\n", strings.Join(kept, ", "))
	}
}
