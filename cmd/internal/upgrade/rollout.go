package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/wait"
)

// lostAfter is how long a broker group must show no leader before a rollout ignores it. An election ends sooner.
const lostAfter = 10 * time.Second

// NewCheckRollout returns the command "raftmq cluster check-rollout".
func NewCheckRollout(env command.Environment) *cobra.Command {
	settings := command.Settings{Env: env, AnyNode: true}
	cmd := &cobra.Command{
		Use:   "check-rollout -c FILE",
		Short: "Wait until a StatefulSet can restart the nodes without stopping a broker group",
		Long: `A StatefulSet replaces its pods from the last to the first. It waits for those that it has replaced, but not
for the others, unless Kubernetes has the feature MaxUnavailableStatefulSet on. This command assumes that it is
off, and waits until every broker group would keep its majority throughout. The job of the Helm chart runs it
before an upgrade. The exit code is 3 if that takes longer than --timeout.

So that an upgrade can repair a cluster, the command ignores a broker group that shows no leader for 10 s. It
also ignores one with fewer than three voters, and checks nothing if the cluster file does not exist yet.`,
		Example: "  raftmq cluster check-rollout -c cluster.yaml --timeout 10m",
		Args:    command.Usage(cobra.NoArgs),
	}

	settings.AddFile(cmd)
	unless := cmd.Flags().String("unless", "", "check nothing if `FILE` exists, which means that the pods do not change")
	timeout := cmd.Flags().Duration("timeout", time.Minute, "maximum time to wait")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if settings.File == "" {
			return command.Usagef("missing flag -c FILE, which names the nodes")
		}
		checked, err := CheckRollout(cmd, env, settings.File, *unless, *timeout)
		if err != nil {
			return err
		}
		return command.PrintJSON(cmd, struct {
			Checked bool `json:"checked"`
		}{checked})
	}
	return command.WithJSON(cmd)
}

// CheckRollout waits until a StatefulSet can restart the nodes of a cluster file, and prints the outcome. It checks
// nothing if the file unless exists.
func CheckRollout(cmd *cobra.Command, env command.Environment, file, unless string, timeout time.Duration) (checked bool, err error) {
	_, errUnless := os.Stat(unless)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) || errUnless == nil {
		fmt.Fprintln(cmd.OutOrStdout(), "no pod restarts")
		return false, nil
	}
	c, err := config.Load(config.Source{File: file, Env: env.Environ, AnyNode: true})
	if err != nil { // the pods of that file cannot start, so the upgrade is its repair
		fmt.Fprintln(cmd.OutOrStdout(), "not checked, because the present cluster file is invalid:", err)
		return false, nil
	}
	if err := awaitRollout(cmd, lookAt(&c.Config, env), timeout); err != nil {
		return false, err
	}
	fmt.Fprintln(cmd.OutOrStdout(), "no working broker group loses its majority")
	return true, nil
}

// lookAt uses the admin ports and the token, which work without the catalog group, NameServers and passwords.
func lookAt(c *config.Config, env command.Environment) func(context.Context) *console.Nodes {
	return func(ctx context.Context) *console.Nodes {
		return command.CredentialsFor(c, env.Environ).LookAt(ctx, command.AdminAddresses(c))
	}
}

func awaitRollout(cmd *cobra.Command, look func(context.Context) *console.Nodes, timeout time.Duration) error {
	start, said := time.Now(), ""
	for lastObstacle := start; ; {
		allLed, obstacle := rolloutObstacle(look(cmd.Context()))
		switch {
		case obstacle == nil && (allLed || time.Since(lastObstacle) >= lostAfter):
			return nil
		case obstacle == nil:
		case time.Since(start) >= timeout:
			return command.Unhealthyf("%w", obstacle)
		default:
			lastObstacle = time.Now()
			if obstacle.Error() != said {
				said = obstacle.Error()
				fmt.Fprintf(cmd.ErrOrStderr(), "waiting: %s\nto upgrade anyway, set the chart's value checkRollout to false\n", said)
			}
		}
		if !wait.Sleep(cmd.Context(), time.Second) {
			return cmd.Context().Err()
		}
	}
}

// rolloutObstacle judges the broker groups that have a leader, and reports whether that is all of them.
func rolloutObstacle(c *console.Nodes) (allLed bool, obstacle error) {
	allLed = len(c.Raft) > 0
	for _, group := range slices.Sorted(maps.Keys(c.Raft)) {
		if c.Leader(group) == nil {
			allLed = false
			continue
		}
		var voters, down []string
		for _, p := range c.Raft[group].Members {
			if !p.Voter {
				continue
			}
			// The leader takes seconds to miss a member, so the member's word is needed too.
			serves := slices.ContainsFunc(c.Members, func(m console.NodeMember) bool { return m.Group == group && m.ID == p.ID && m.Serving })
			voters = append(voters, p.Node)
			if !serves || !c.Replicates(group, p.Node) {
				down = append(down, p.Node)
			}
		}
		if node := fatalRestart(voters, down); node != "" {
			obstacle = errors.Join(obstacle, fmt.Errorf("%s lacks %s, and would lose its majority while %s restarts", group, strings.Join(down, " and "), node))
		}
	}
	if !allLed { // a leader may be behind a port that refuses the credentials
		obstacle = errors.Join(obstacle, command.Denied(c))
	}
	return allLed, obstacle
}

// fatalRestart returns the voter without which a broker group has no majority during a rollout, or "". That can only be
// the last pod: when any other restarts, those after it are ready again.
func fatalRestart(voters, down []string) string {
	if len(voters) < 3 {
		return ""
	}
	last := slices.MaxFunc(voters, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	if slices.Contains(down, last) || len(voters)-len(down)-1 > len(voters)/2 {
		return ""
	}
	return last
}
