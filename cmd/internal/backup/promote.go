package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/founding"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// standbyWait is how long nodes that have just started may take to find each other and the bucket.
	standbyWait = 15 * time.Second
	// vacateWait is how long fenced members may take to stop, and to start again empty.
	vacateWait = 2 * time.Minute
	lookPause  = 500 * time.Millisecond
)

type promoteCommand struct {
	admin command.Admin
	restore.Promotion
}

// NewPromote returns the command "raftmq cluster promote".
func NewPromote(env command.Environment) *cobra.Command {
	o := &promoteCommand{}
	cmd := &cobra.Command{
		Use:   "promote",
		Short: "Restore the cluster from the bucket onto its standby nodes",
		Long: `Empty nodes that find a cluster in the bucket of their tier block wait as its standby. This command has them
restore every broker group, and returns when all serve. The original is fenced, and refuses sends from then on.
A fenced cluster is a standby too: its nodes first move their data to data_dir/NODE/set-aside. A majority of
each broker group's members is enough.

It first watches the bucket for 12 s, and refuses if the original is running. --take-over skips that check.
Broker groups that already run on these nodes are left alone, so the command can be repeated. It also brings
back a single broker group that has lost all its data.`,
		Example: "  raftmq cluster promote -c standby.hcl --dry-run\n  raftmq cluster promote -c standby.hcl",
		Args:    command.Usage(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.admin.AddPorts(cmd, env)
	o.admin.NeedToken()
	cmd.Flags().DurationVar(&o.admin.Timeout, "timeout", 10*time.Minute, "maximum time to wait; the nodes go on without the command")
	cmd.Flags().BoolVar(&o.TakeOver, "take-over", false, "replace the original even if it is running; what it has not uploaded yet stays behind")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "only check the nodes and the backups, and show how old the newest restorable points are")
	addSelection(cmd, &o.Selection, "")
	return command.WithJSON(cmd)
}

func (o *promoteCommand) run(cmd *cobra.Command) error {
	ctx, cancel := command.WithTimeout(cmd.Context(), o.admin.Timeout)
	defer cancel()
	cmd.SetContext(ctx)

	nodes, plan, err := o.plan(cmd)
	if err != nil {
		return err
	}
	var setAside []restore.SetAside
	if len(plan.Fenced) == 0 {
		nodes, err = o.awaitStandby(cmd, plan, nil)
	} else if !o.DryRun {
		nodes, setAside, err = o.vacate(cmd, plan)
	}
	if err != nil {
		return err
	}
	if o.DryRun {
		printRestorable(cmd, plan)
		return command.PrintJSON(cmd, plan)
	}

	done, err := o.restore(ctx, nodes, plan)
	done.SetAside = setAside
	groups := slices.Clone(o.Running)
	for _, g := range done.Groups {
		for _, warning := range g.Restored.Warnings {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", command.Plain(g.Group), command.Readable(warning))
		}
		fmt.Fprintf(cmd.OutOrStdout(), "restored %s up to %s on %s\n", command.Plain(g.Group), g.Restored.LastAppended.Format(time.RFC3339), command.Plain(g.Node))
		groups = append(groups, g.Group)
	}
	if err != nil {
		return fmt.Errorf("%w\nrun the command again for the broker groups that are not restored", err)
	}

	warnOfLeftOut(cmd, o.Without)
	if len(o.Absent) > 0 {
		const text = "warning: the broker groups run without these nodes, which join when they start: %s\n"
		fmt.Fprintf(cmd.ErrOrStderr(), text, command.Readable(strings.Join(o.Absent, ", ")))
	}

	if _, err := o.await(ctx, cmd, func(f *console.Nodes) error { return checkServing(f, groups) }); err != nil {
		return fmt.Errorf("the broker groups are restored, but: %w", err)
	}
	slices.Sort(groups)
	fmt.Fprintf(cmd.OutOrStdout(), "serving: %s\n", command.Readable(strings.Join(groups, ", ")))
	return command.PrintJSON(cmd, done)
}

// plan checks all broker groups before any is restored.
func (o *promoteCommand) plan(cmd *cobra.Command) (nodes *console.Nodes, plan restore.Promoted, err error) {
	if nodes, err = o.admin.Look(cmd); err != nil {
		return nil, plan, err
	}
	for _, m := range nodes.Members {
		if m.Recovered && !slices.Contains(o.Running, m.Group) {
			o.Running = append(o.Running, m.Group)
		}
	}

	if plan, err = o.askForPlan(cmd.Context(), nodes); err != nil {
		return nil, plan, err
	}
	o.Running = slices.DeleteFunc(o.Running, func(group string) bool { return plan.Fenced[group] != nil })
	if credentials, err := o.admin.Credentials(); err == nil && plan.NeedsToken && credentials.Token == "" {
		return nil, plan, command.Usagef("the nodes have no users during the promotion, so it needs the admin token; " +
			"set admin.token_file in the cluster file, and restart the nodes if they lack it. Nothing was changed")
	}

	if len(plan.Groups)+len(o.Running) == 0 {
		return nil, plan, command.Usagef("--without leaves nothing to restore; for a new cluster, use another tier prefix")
	}
	if len(plan.Groups) == 0 && !o.At.IsZero() {
		return nil, plan, command.Usagef("--at has no effect: all broker groups already run on these nodes, and only empty ones are restored")
	} else if len(o.Running) > 0 && !o.At.IsZero() {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: --at does not apply to what already runs: %s\n", command.Readable(strings.Join(o.Running, ", ")))
	}
	if !o.TakeOver && !o.DryRun {
		err = o.checkEnded(cmd.Context(), plan)
	}
	return nodes, plan, err
}

// askForPlan makes a dry run on one node. If that fails or finds fenced data, it asks again, to do without the nodes
// that do not answer. The operator's own dry run needs all nodes, because it checks the standby.
func (o *promoteCommand) askForPlan(ctx context.Context, nodes *console.Nodes) (restore.Promoted, error) {
	check, node := o.Promotion, nodes.Client(nodes.Members[0].Admin)
	check.DryRun, check.TakeOver = true, o.TakeOver || o.DryRun
	plan, err := console.Promote(ctx, node, check)
	isFinal := o.DryRun || (err == nil && len(plan.Fenced) == 0)
	if check.Absent = absentNodes(nodes); isFinal || len(check.Absent) == 0 {
		return plan, err
	}
	plan, again := console.Promote(ctx, node, check)
	if refused, ok := errors.AsType[*console.RefusedError](again); ok && refused.Status == http.StatusBadRequest { // release 0.8
		return plan, cmp.Or(err, again)
	}
	o.Absent = check.Absent
	return plan, again
}

// absentNodes returns the peers whose admin ports have not answered.
func absentNodes(nodes *console.Nodes) (absent []string) {
	for _, m := range nodes.Members {
		absent = append(absent, m.Peers...)
	}
	slices.Sort(absent)
	return slices.DeleteFunc(slices.Compact(absent), func(node string) bool {
		return slices.ContainsFunc(nodes.Members, func(m console.NodeMember) bool { return m.Node == node })
	})
}

// awaitStandby waits until the members are ready for the restore. prepare, if not nil, is called before each check.
func (o *promoteCommand) awaitStandby(cmd *cobra.Command, plan restore.Promoted, prepare func(*console.Nodes) error) (*console.Nodes, error) {
	patience, outcome := standbyWait, "Nothing was changed"
	if prepare != nil {
		patience, outcome = vacateWait, "Run the command again"
	}
	soon, cancel := command.WithTimeout(cmd.Context(), patience)
	defer cancel()
	return o.await(soon, cmd, func(nodes *console.Nodes) error {
		if prepare != nil {
			if err := prepare(nodes); err != nil {
				return err
			}
		}
		if obstacle := o.standbyObstacle(nodes, plan); obstacle != "" {
			return command.Unhealthyf("%s. %s", obstacle, outcome)
		}
		return nil
	})
}

// vacate has the nodes set their fenced data aside, until all are empty at the same time: the others may repair the
// first member that is.
func (o *promoteCommand) vacate(cmd *cobra.Command, plan restore.Promoted) (nodes *console.Nodes, moved []restore.SetAside, err error) {
	nodes, err = o.awaitStandby(cmd, plan, func(nodes *console.Nodes) error {
		answer, err := askNodes(cmd.Context(), nodes, restore.Promotion{SetAside: plan.Fenced}, func(m console.NodeMember) bool {
			return plan.Fenced[m.Group] != nil
		})
		for _, one := range answer.SetAside {
			fmt.Fprintf(cmd.OutOrStdout(), "set aside %s on %s: %s\n", command.Plain(one.Group), command.Plain(one.Node), command.Plain(one.Dir))
		}
		moved = append(moved, answer.SetAside...)
		return err
	})
	return nodes, moved, err
}

// checkEnded also asks the original's NameServers, because it may run without reaching the bucket.
func (o *promoteCommand) checkEnded(ctx context.Context, plan restore.Promoted) error {
	const alternative = "to check the standby, use --dry-run"
	if plan.Alive != "" {
		return stillRuns(plan.Alive, writesToBucket, alternative)
	}
	asker, signs := &restoreCommand{settings: o.admin.Settings}, make([]string, len(plan.Groups))
	var wg sync.WaitGroup
	for i, g := range plan.Groups {
		wg.Go(func() { signs[i] = asker.signOfLife(ctx, g.Group, g.NameServers, nil) })
	}
	wg.Wait()
	for i, sign := range signs {
		if sign != "" {
			return stillRuns(plan.Groups[i].Group, sign, alternative)
		}
	}
	return nil
}

// await looks at the nodes until check returns nil, and returns its last error when ctx ends.
func (o *promoteCommand) await(ctx context.Context, cmd *cobra.Command, check func(*console.Nodes) error) (*console.Nodes, error) {
	for {
		nodes, err := o.admin.Look(cmd)
		if err == nil {
			err = check(nodes)
		}
		if err == nil || console.IsDenied(err) || !wait.Sleep(ctx, lookPause) {
			return nodes, err
		}
	}
}

// standbyObstacle returns "" if each broker group's first member has found all others running and empty. Without all
// nodes it cannot, and it is enough that the members wait.
func (o *promoteCommand) standbyObstacle(nodes *console.Nodes, plan restore.Promoted) string {
	for _, g := range plan.Groups {
		if !slices.ContainsFunc(nodes.Members, func(m console.NodeMember) bool { return m.Node == g.Node }) {
			return fmt.Sprintf("the admin port of node %s, which would restore %s, does not answer", g.Node, g.Group)
		}
		for _, m := range nodes.Members {
			isReady := m.Node != g.Node || strings.HasPrefix(m.Waiting, founding.ErrStandby.Error())
			if len(o.Absent) > 0 {
				isReady = m.Role == "waiting" || slices.Contains(o.Absent, m.Node)
			}
			if m.Group == g.Group && g.Restored == nil && !isReady {
				return fmt.Sprintf("%s is not on standby on %s: %s", g.Group, m.Node, cmp.Or(m.Waiting, m.Failure, m.Role))
			}
		}
	}
	return ""
}

func checkServing(nodes *console.Nodes, groups []string) error {
	for _, group := range groups {
		if leader := nodes.Leader(group); leader == nil && nodes.HiddenLeader(group) != "" {
			continue
		} else if leader == nil || !leader.Serving || console.Registrations(*leader) == 0 {
			return command.Unhealthyf("%s has no leader that serves and is registered at a NameServer; see raftmq cluster status", group)
		} else if leader.Tier != nil && leader.Tier.State == "fenced" {
			return command.Unhealthyf("%s is fenced, and refuses sends; see raftmq tier status", group)
		}
	}
	return nil
}

// restore asks the nodes that have something to restore, or to start empty.
func (o *promoteCommand) restore(ctx context.Context, nodes *console.Nodes, plan restore.Promoted) (restore.Promoted, error) {
	request := o.Promotion
	request.TakeOver = true // plan has checked
	done, err := askNodes(ctx, nodes, request, func(m console.NodeMember) bool {
		return slices.Contains(o.Without, m.Group) || slices.ContainsFunc(plan.Groups, func(g restore.PromotedGroup) bool { return g.Node == m.Node })
	})
	if err != nil || len(done.Groups) >= len(plan.Groups) {
		return done, err
	}
	return done, errors.New("the nodes disagree on which of them is first in a broker group; give them the same cluster file")
}

// askNodes sends a request at once to all nodes on which a member has work, and joins their answers.
func askNodes(ctx context.Context, nodes *console.Nodes, request restore.Promotion, hasWork func(console.NodeMember) bool) (restore.Promoted, error) {
	var asked []console.NodeMember
	for _, m := range nodes.Members {
		if hasWork(m) && !slices.ContainsFunc(asked, func(other console.NodeMember) bool { return other.Node == m.Node }) {
			asked = append(asked, m)
		}
	}
	answers, failures := make([]restore.Promoted, len(asked)), make([]error, len(asked))
	var wg sync.WaitGroup
	for i, m := range asked {
		wg.Go(func() {
			if answers[i], failures[i] = console.Promote(ctx, nodes.Client(m.Admin), request); failures[i] != nil {
				failures[i] = fmt.Errorf("node %s: %w", m.Node, failures[i])
			}
		})
	}
	wg.Wait()
	done := restore.Promoted{Groups: []restore.PromotedGroup{}}
	for _, answer := range answers {
		done.Groups, done.SetAside = append(done.Groups, answer.Groups...), append(done.SetAside, answer.SetAside...)
	}
	return done, errors.Join(failures...)
}

func printRestorable(cmd *cobra.Command, plan restore.Promoted) {
	if len(plan.Groups) == 0 {
		fmt.Fprintln(cmd.OutOrStdout(), "nothing to restore: all broker groups run on these nodes")
		return
	}
	rows := [][]string{{"GROUP", "NODE", "ARCHIVE", "RESTORABLE", "AGE"}}
	for _, g := range plan.Groups {
		at, age := "-", "-"
		if !g.Restorable.IsZero() {
			at, age = g.Restorable.Format(time.RFC3339), max(time.Since(g.Restorable), 0).Round(time.Second).String()
		}
		rows = append(rows, []string{g.Group, g.Node, string(g.Archive), at, age})
	}
	command.Table(cmd.OutOrStdout(), rows)
	if len(plan.Fenced) > 0 {
		fenced := strings.Join(slices.Sorted(maps.Keys(plan.Fenced)), ", ")
		fmt.Fprintf(cmd.ErrOrStderr(), "a promotion first sets aside the data of the fenced broker groups: %s\n", command.Readable(fenced))
	}
}
