package nodes

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
)

// scalePause is the time between two attempts of raftmq cluster scale.
const scalePause = 2 * time.Second

// rolloutVariable is no flag, because the chart cannot tell an image's release from its tag, and 0.9 refuses a flag
// that it does not know.
const rolloutVariable = "CHECK_ROLLOUT_UNLESS"

// RolloutCheck does the work of raftmq cluster check-rollout.
type RolloutCheck func(cmd *cobra.Command, env command.Environment, file, unless string, timeout time.Duration) (checked bool, err error)

func newScale(env command.Environment, check RolloutCheck) *cobra.Command {
	f, countFile := &flags{}, ""
	cmd := &cobra.Command{
		Use:   "scale COUNT -c FILE",
		Short: "Give the cluster a number of nodes, and the broker groups of its file",
		Long: `Scale a cluster whose nodes are numbered from 0, as the pods of a StatefulSet are: if the first peer of the file
is mq-0 at mq-0.example, the fourth node is mq-3 at mq-3.example. IP addresses count up likewise. The job of
the Helm chart runs this command.

It waits for the cluster, adds the missing nodes, moves the members off all other nodes and removes those,
creates the broker groups that only the file has, and balances the members. A second run changes nothing.
Each step is repeated for --timeout, which does not limit the moves.

With --prepare, it only adds and removes nodes, so that they can be started and stopped afterwards. It does
nothing then if the given file contains COUNT already, or if the cluster file does not exist yet. If the
variable CHECK_ROLLOUT_UNLESS names a file, it ends with raftmq cluster check-rollout --unless FILE.`,
		Example: "  raftmq cluster scale 5 -c cluster.yaml --timeout 10m",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, preparing := cmd.Flag("config").Value.String(), countFile != ""
			count, err := strconv.Atoi(args[0])
			if err != nil || count < 1 || count > scaleMax {
				return command.Usagef("COUNT must be a number from 1 to %d, not %q", scaleMax, args[0])
			}
			if file == "" {
				return command.Usagef("missing flag -c FILE, which names the nodes and the broker groups")
			}
			if preparing && isPrepared(file, countFile, count) {
				fmt.Fprintln(cmd.OutOrStdout(), "nothing to prepare")
				err = command.PrintJSON(cmd, &layout.Status{Nodes: []layout.NodeStatus{}, Moves: []layout.MoveStatus{}})
			} else {
				err = scaleTo(cmd, f, file, count, preparing)
			}
			if unless := invocation.EnvValue(env.Environ, rolloutVariable); err == nil && preparing && unless != "" {
				_, err = check(cmd, env, file, unless, f.client.Timeout)
			}
			return err
		},
	}

	cmd.Flags().StringVar(&countFile, "prepare", "", "only add and remove nodes, unless `FILE`, which has their present number, says that none changes")
	return f.add(cmd, env)
}

func scaleTo(cmd *cobra.Command, f *flags, file string, count int, preparing bool) error {
	c, err := config.Load(config.Source{File: file})
	if err != nil {
		return err
	}
	wanted, err := numbered(c.FileLayout(), count)
	if err != nil {
		return err
	}
	return f.client.Connect(func(c *client.Client) error {
		return (&session{flags: f, cmd: cmd, client: c}).scale(wanted, preparing)
	})
}

// scaleMax guards against a mistyped count.
const scaleMax = 1000

// isPrepared needs no running cluster, so that an upgrade which is to repair one is not held up.
func isPrepared(clusterFile, countFile string, count int) bool {
	_, err := os.Stat(clusterFile)
	present, _ := config.ReadFile(countFile) // without it, the cluster is asked
	return errors.Is(err, fs.ErrNotExist) || strings.TrimSpace(string(present)) == strconv.Itoa(count)
}

// numbered returns the layout of a cluster file with count nodes, named and reached like its first one.
func numbered(file *layout.Layout, count int) (*layout.Layout, error) {
	if len(file.Nodes) == 0 {
		return nil, command.Usagef("the cluster file has no broker group")
	}
	if count < len(file.Nodes) {
		return nil, command.Usagef("the cluster file lists %d nodes, so COUNT cannot be lower", len(file.Nodes))
	}
	first, wanted := file.Nodes[0], &layout.Layout{Groups: file.Groups}
	for i := range count {
		n := layout.Node{Name: strings.TrimSuffix(first.Name, "0") + strconv.Itoa(i)}
		n.Host, n.RaftHost = nthHost(first.Host, first.Name, n.Name, i), nthHost(first.RaftHost, first.Name, n.Name, i)
		isOtherwiseListed := i < len(file.Nodes) && (file.Nodes[i].Name != n.Name || file.Nodes[i].RaftHost != n.RaftHost)
		if isOtherwiseListed || n.Host == "" || n.RaftHost == "" {
			return nil, command.Usagef("the names and hosts of the cluster file's nodes are not numbered from 0; use raftmq node add and raftmq node remove instead")
		}
		wanted.Nodes = append(wanted.Nodes, n)
	}
	return wanted, nil
}

// nthHost returns the host of node i, given that of the first node. It returns "" if the host has no number.
func nthHost(host, firstName, name string, i int) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		for range i {
			ip = ip.Next()
		}
		return ip.String()
	}
	if domain, ok := strings.CutPrefix(host, firstName); ok {
		return name + domain
	}
	return ""
}

// scale takes the steps of raftmq cluster scale.
func (s *session) scale(wanted *layout.Layout, preparing bool) error {
	steps := []func(wanted *layout.Layout, now *layout.Status) error{s.addNodes, s.awaitNodes, s.removeNodes, s.addGroups, s.balance}
	if preparing {
		steps = append(steps[:0], s.addNodes, s.removeNodes)
	}
	for _, step := range steps {
		if err := s.repeat(func(now *layout.Status) error { return step(wanted, now) }); err != nil {
			return err
		}
	}
	return s.repeat(func(now *layout.Status) error {
		printNodes(s.cmd.OutOrStdout(), now.Nodes)
		return command.PrintJSON(s.cmd, now)
	})
}

// repeat calls step with the cluster's status until it succeeds or --timeout has passed. Any error may pass while the
// nodes start or restart, even a refused login.
func (s *session) repeat(step func(now *layout.Status) error) error {
	for end, last := time.Now().Add(s.flags.client.Timeout), ""; ; {
		now, err := s.send(&layout.Command{})
		if err == nil {
			err = step(now)
		}
		if err == nil || s.cmd.Context().Err() != nil || time.Now().After(end) {
			return err
		}
		if err.Error() != last {
			last = err.Error()
			fmt.Fprintln(s.cmd.ErrOrStderr(), "waiting:", command.Readable(last))
		}
		wait.Sleep(s.cmd.Context(), scalePause)
	}
}

func (s *session) addNodes(wanted *layout.Layout, now *layout.Status) error {
	for _, n := range wanted.Nodes {
		at := slices.IndexFunc(now.Nodes, func(known layout.NodeStatus) bool { return known.Name == n.Name })
		change := &layout.Command{AddNode: &n}
		if at >= 0 && now.Nodes[at].State != layout.Leaving {
			continue
		} else if at >= 0 { // an earlier run was to remove it
			change = &layout.Command{Cancel: true}
		}
		if _, err := s.send(change); err != nil {
			return err
		}
		fmt.Fprintf(s.cmd.OutOrStdout(), "added node %s\n", n.Name)
	}
	return nil
}

func (s *session) awaitNodes(wanted *layout.Layout, now *layout.Status) error {
	for _, n := range now.Nodes {
		if !n.Up && wanted.Has(n.Name) {
			return fmt.Errorf("node %s is not running", n.Name)
		}
	}
	return nil
}

func (s *session) removeNodes(wanted *layout.Layout, now *layout.Status) error {
	surplus := func(status *layout.Status) (names []string) {
		for _, n := range status.Nodes {
			if !wanted.Has(n.Name) {
				names = append(names, n.Name)
			}
		}
		return names
	}
	if len(surplus(now)) == 0 {
		return nil
	}
	after, err := s.change(&layout.Command{RemoveNodes: surplus(now)})
	if err == nil && len(surplus(after)) > 0 {
		err = fmt.Errorf("members are still on %s", strings.Join(surplus(after), ", "))
	}
	return err
}

// addGroups creates each broker group on its peers, so that it gets the ports that the cluster file gives it.
func (s *session) addGroups(wanted *layout.Layout, now *layout.Status) error {
	if len(now.Groups) == 0 {
		return fmt.Errorf("the catalog is below feature level %d", layout.ReconcileLevel)
	}
	for _, g := range wanted.Groups {
		if slices.Contains(now.Retired, g.Name) {
			continue
		}
		if !slices.ContainsFunc(now.Groups, func(known layout.GroupStatus) bool { return known.Name == g.Name }) {
			if _, err := s.send(&layout.Command{AddGroup: &layout.NewGroup{Name: g.Name, Nodes: g.Wanted()}}); err != nil {
				return err
			}
			fmt.Fprintf(s.cmd.OutOrStdout(), "added broker group %s\n", g.Name)
		}
		if !s.awaitRoutes(g.Name) {
			return fmt.Errorf("broker group %s is not in the routes", g.Name)
		}
	}
	return nil
}

func (s *session) balance(*layout.Layout, *layout.Status) error {
	_, err := s.change(&layout.Command{Balance: true})
	return err
}

// change sends a command, and returns the status after its moves.
func (s *session) change(c *layout.Command) (*layout.Status, error) {
	status, err := s.send(c)
	if err != nil {
		return nil, err
	}
	defer s.cmd.SetContext(s.cmd.Context()) // follow leaves a cancelled one
	return status, s.follow(status)
}
