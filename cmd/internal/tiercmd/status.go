package tiercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/when"
)

// New returns the command "raftmq tier".
func New(env command.Environment) *cobra.Command {
	return command.Group("tier", "Inspect, verify and repair the archive in object storage", "  raftmq tier status --topics\n  raftmq tier verify --since 24h",
		newStatus(env), newVerify(env), newSkip(env), newTakeOver(env), newOff(env))
}

const (
	stateOff     = "off"
	stateUnknown = "unknown"
	// stepTimeout bounds a request that a member answers within seconds.
	stepTimeout = 15 * time.Second
)

// status is the JSON output of raftmq tier status.
type status struct {
	Groups   []groupStatus    `json:"groups"`
	Findings []health.Finding `json:"findings"`
}

// groupStatus has the leader's view. Its State is stateUnknown if no leader has answered.
type groupStatus struct {
	Group string `json:"group"`
	console.TierView
	Members map[string]string `json:"members"`         // the state of each member that has answered
	Topics  map[string]int64  `json:"topics,omitzero"` // uncompressed bytes

	Problems map[string]string `json:"member_problems,omitempty"` // the problem of each member that has one
}

func newStatus(env command.Environment) *cobra.Command {
	var a command.Admin
	var output command.Output
	var withTopics, strict bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state, size and upload lag of each broker group's archive",
		Long: `Show the state, size and upload lag of each broker group's archive, and what the health rules say about it.

The exit code is 3 if a rule has found a problem, or if the leader of a broker group does not answer. The rules
tolerate a failing store for five minutes; --strict does not.`,
		Example: "  raftmq tier status\n  raftmq tier status --topics -o json\n  raftmq tier status --strict",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := output.Check(); err != nil {
				return err
			}
			nodes, groups, err := selectGroups(&a, cmd)
			if err != nil {
				return err
			}

			s := status{Findings: tierFindings(cmd.Context(), nodes, groups)}
			var failures []error
			for _, group := range groups {
				g := statusOf(nodes, group)
				if withTopics && g.Archive != "" {
					g.Topics, err = topicSizes(cmd.Context(), nodes, group)
					failures = append(failures, err)
				}
				s.Groups = append(s.Groups, g)
			}

			if err := output.Print(cmd, s, func() { s.print(cmd.OutOrStdout()) }); err != nil {
				return err
			}
			if i := slices.IndexFunc(s.Groups, func(g groupStatus) bool { return g.State == stateUnknown }); i >= 0 {
				return command.Unhealthyf("the leader of %s does not answer; see: raftmq cluster status", s.Groups[i].Group)
			}
			if len(s.Findings) > 0 {
				return &command.ExitError{Code: command.ExitUnhealthy, Err: errors.Join(failures...)}
			}
			if problem := s.firstNotOn(); strict && problem != "" {
				return command.Unhealthyf("%s", problem)
			}
			return errors.Join(failures...)
		},
	}

	addAllGroups(&a, cmd, env)
	output.Add(cmd)
	cmd.Flags().BoolVar(&strict, "strict", false, "also exit with 3 unless the state of every member that answers is on")
	cmd.Flags().BoolVar(&withTopics, "topics", false, "also show the uncompressed size of each topic's archived messages; the first time, a leader reads all indexes for that")
	return cmd
}

// addAllGroups adds the flags of a command that is about all broker groups unless --group names one.
func addAllGroups(a *command.Admin, cmd *cobra.Command, env command.Environment) {
	a.AddPorts(cmd, env)
	cmd.Flags().StringVar(&a.Group, "group", "", "broker `GROUP` (default: all)")
}

func selectGroups(a *command.Admin, cmd *cobra.Command) (*console.Nodes, []string, error) {
	nodes, err := a.Look(cmd)
	if err != nil {
		return nil, nil, err
	}
	if a.Group != "" {
		return nodes, []string{a.Group}, command.Knows(nodes, a.Group)
	}
	return nodes, a.Groups(nodes), nil
}

func statusOf(nodes *console.Nodes, group string) groupStatus {
	viewOf := func(m *console.NodeMember) console.TierView {
		switch {
		case m == nil || !m.Recovered:
			return console.TierView{State: stateUnknown}
		case m.Tier == nil:
			return console.TierView{State: stateOff}
		}
		return *m.Tier
	}
	g := groupStatus{
		Group:    group,
		TierView: viewOf(nodes.Leader(group)),
		Members:  map[string]string{},
		Problems: map[string]string{},
	}
	for _, m := range nodes.Members {
		if m.Group == group {
			g.Members[m.Node] = viewOf(&m).State
			if problem := viewOf(&m).Problem; problem != "" {
				g.Problems[m.Node] = problem
			}
		}
	}
	return g
}

func tierFindings(ctx context.Context, nodes *console.Nodes, groups []string) []health.Finding {
	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	report, _ := nodes.Health(ctx) // only the rules about consumers, backups and disks need further answers
	return slices.DeleteFunc(report.Findings, func(f health.Finding) bool {
		return !strings.HasPrefix(f.ID, "tier_") || !slices.Contains(groups, f.Params["group"])
	})
}

func topicSizes(ctx context.Context, nodes *console.Nodes, group string) (map[string]int64, error) {
	leader, err := command.LeaderClient(nodes, group)
	for err == nil {
		var sizes console.TierSizes
		step, cancel := command.WithTimeout(ctx, stepTimeout)
		sizes, err = console.TierClient(leader).TierSizes(step, group)
		cancel()
		if sizes.Complete {
			return sizes.Topics, nil
		}
	}
	return nil, fmt.Errorf("the sizes of the topics in %s are unknown: %w", group, err)
}

// firstNotOn describes the first member whose state is not "on", or returns "".
func (s status) firstNotOn() string {
	for _, g := range s.Groups {
		for _, node := range slices.Sorted(maps.Keys(g.Members)) {
			if state := g.Members[node]; state != "on" {
				return fmt.Sprintf("the tier of %s is %s on %s", g.Group, state, node)
			}
		}
	}
	return ""
}

func (s status) print(out io.Writer) {
	groups, topics := [][]string{{"GROUP", "STATE", "ARCHIVED", "OLDEST", "NOT ARCHIVED", "UPLOAD LAG", "ARCHIVE"}}, [][]string{{"TOPIC", "GROUP", "UNCOMPRESSED"}}
	var notes []string
	for _, g := range s.Groups {
		groups = append(groups, g.row())
		for topic, bytes := range g.Topics {
			topics = append(topics, []string{topic, g.Group, command.RoundSize(bytes)})
		}
		if g.Problem != "" {
			notes = append(notes, g.Group+": "+g.Problem)
		}
		for _, node := range slices.Sorted(maps.Keys(g.Members)) {
			if state := g.Members[node]; state != g.State && state != "on" { // only a leader knows of most problems
				notes = append(notes, fmt.Sprintf("%s: the state of %s is %s", g.Group, node, state))
				if problem := g.Problems[node]; problem != "" {
					notes = append(notes, "  "+problem)
				}
			}
		}
	}

	command.Table(out, groups)
	slices.SortFunc(topics[1:], slices.Compare)
	if len(topics) > 1 {
		fmt.Fprintln(out)
		command.Table(out, topics)
	}

	for _, f := range s.Findings {
		notes = append(notes, fmt.Sprintf("%s: %s", f.Severity, f.Summary))
		if f.Detail != "" && !slices.Contains(notes, f.Params["group"]+": "+f.Detail) && !slices.Contains(notes, "  "+f.Detail) {
			notes = append(notes, "  "+f.Detail)
		}
		notes = append(notes, "  "+f.Action)
	}
	if len(notes) > 0 {
		fmt.Fprintln(out)
	}
	for _, note := range notes {
		fmt.Fprintln(out, command.Plain(note))
	}
}

func (g groupStatus) row() []string {
	if g.Archive == "" {
		return []string{g.Group, g.State, "-", "-", "-", "-", "-"}
	}
	oldest := ""
	if !g.Oldest.IsZero() {
		oldest = when.Zoned(g.Oldest.Local())
	}
	lag := (time.Duration(g.LagMS) * time.Millisecond).Round(time.Second)
	return []string{g.Group, g.State, command.RoundSize(g.Bytes), cmp.Or(oldest, "-"), command.RoundSize(g.LagBytes), lag.String(), g.Archive}
}
