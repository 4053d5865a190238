package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

func newRecover(env command.Environment) *cobra.Command {
	o := &memberFlags{}
	r := &recovery{}
	cmd := &cobra.Command{
		Use:   "recover [NODE]",
		Short: "Recover a broker group from one member after losing the majority permanently",
		Long: `A broker group that has lost its majority cannot acknowledge messages until the members return. If they never
will, this command makes one stopped member the only member. Its log is kept in full, but messages that only
the other members stored are lost. The command shows the member's last entry and asks for confirmation; if
several members survive, choose the one with the latest entry. Queue offsets are renumbered, so that running
consumers skip no new message.

Stop the surviving node, leave the other surviving nodes running, and run the command on its machine. Without
--group, it recovers each broker group of the node that has lost its majority, and leaves the others alone.
Then start the node. A lost member that returns with its old directory is quarantined; raftmq raft rejoin moves
that directory aside. In a dev cluster the old directories are moved aside at once.

A member counts as lost if its machine refuses connections to its Raft port. A member that does not respond at
all may be partitioned or paused, so the command reports it and changes nothing. If its machine is permanently
gone, add --risk-two-leaders.`,
		Example: `  raftmq raft recover n0 --dir ./raftmq-dev
  raftmq raft recover -c cluster.hcl --node n0
  raftmq raft recover -c cluster.hcl --node n0 --lost n1,n2`,
		Args: command.Usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			members, err := o.resolveAll(cmd, args)
			if err != nil {
				return err
			}
			return r.run(cmd, members)
		},
	}
	o.add(cmd, env)
	cmd.Flags().BoolVar(&r.yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&r.riskTwo, "risk-two-leaders", false, "proceed although unresponsive members may still be running and acknowledging messages, which would be lost")
	cmd.Flags().StringSliceVar(&r.lost, "lost", nil, "the `NODES` that will never return (default: all that are not running)")
	return command.WithJSON(cmd)
}

// recovery is one run of raft recover.
type recovery struct {
	yes, riskTwo bool
	lost         []string
}

// recoverResult is the JSON output. Its group is the first of Groups.
type recoverResult struct {
	memberResult
	Groups []string `json:"groups"`
}

// run recovers those of a node's members that need it. One that cannot be recovered holds up no other.
func (r *recovery) run(cmd *cobra.Command, members []*localMember) error {
	node := members[0]
	for _, name := range r.lost {
		if others := slices.DeleteFunc(node.config.Nodes(), func(n string) bool { return n == node.node }); !slices.Contains(others, name) {
			return command.Usagef("--lost %q is not another node of the cluster; available: %s", name, strings.Join(others, ", "))
		}
	}
	f, err := node.lookAtAll(cmd.Context())
	if err != nil {
		return err
	}
	var chosen []*survivor
	var failures []error
	for _, m := range members {
		switch s, err := r.choose(cmd, m, f, len(members) == 1); {
		case errors.Is(err, vfs.ErrLocked):
			return err
		case err != nil:
			failures = append(failures, err)
		case s != nil:
			defer s.Close()
			chosen = append(chosen, s)
		}
	}
	if len(chosen) > 0 {
		if err := r.confirm(cmd, chosen, f); err != nil {
			return errors.Join(append(failures, err)...)
		}
		failures = append(failures, recoverAll(cmd, chosen))
	} else if len(failures) == 0 {
		failures = append(failures, command.Usagef("no broker group of %s has lost its majority; nothing was changed", node.node))
	}
	node.nameOtherSurvivors(f)
	return errors.Join(failures...)
}

// choose opens a member if it is to be recovered. Otherwise it says why not, and returns nil. only means that the
// command is about no other member.
func (r *recovery) choose(cmd *cobra.Command, m *localMember, f *console.Nodes, only bool) (*survivor, error) {
	if err := m.ended(f); err != nil && only {
		return nil, err
	}
	if leader := f.Leader(m.group.Name); leader != nil {
		fmt.Fprintf(m.out, "skipped %s: %s leads it\n", m.group.Name, leader.Node)
		return nil, nil
	}
	s, err := openSurvivor(cmd, m)
	switch {
	case err != nil:
		return nil, err
	case s.Successor != "" && !only:
		fmt.Fprintf(m.out, "skipped %s: %v; to go back to its data, add --group %[1]s\n", m.group.Name, raftlog.ErrSuperseded)
	case (!only || len(r.lost) > 0) && s.hasMajority(f, r.lost):
		fmt.Fprintf(m.out, "skipped %s: it has a majority once %s and the other survivors run\n", m.group.Name, m.node)
	default:
		if err = m.ended(f); err == nil && s.Successor == "" && len(s.Voters) < 2 {
			err = m.hasPeers()
		}
		if err == nil {
			return s, nil
		}
	}
	return nil, errors.Join(err, s.Close())
}

// confirm says what the recovery means, and returns nil if the operator wants it and no other member runs.
func (r *recovery) confirm(cmd *cobra.Command, chosen []*survivor, f *console.Nodes) error {
	first, silences := chosen[0], make([][]string, len(chosen))
	if err := r.checkLost(chosen, f); err != nil {
		return err
	}
	var groups []string
	var wg sync.WaitGroup
	for i, s := range chosen {
		s.describe()
		groups = append(groups, s.group.Name)
		_, empty := s.answering(f)
		wg.Go(func() { silences[i] = s.silent(cmd.Context(), s.voters(), empty...) })
	}
	wg.Wait()
	if silent := slices.Concat(silences...); len(silent) > 0 {
		said := "these members may still be running:\n  " + strings.Join(silent, "\n  ")
		if !r.riskTwo {
			return command.Usagef("%s\nif they form a majority, they have their own leader, and the messages it acknowledges would be missing from %s. "+
				"Nothing was changed;\nstop these nodes, or add --risk-two-leaders if they can never come back", said, first.node)
		}
		fmt.Fprintln(first.out, said)
	}
	question := "Recover with " + first.node + " as the only member of " + strings.Join(groups, ", ") + "?"
	if !r.yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
		return command.Usagef("nothing was changed; answer y, or add --yes")
	}
	f, err := first.lookAtAll(cmd.Context()) // the question may have stood for long
	for i := 0; err == nil && i < len(chosen); i++ {
		err = chosen[i].ended(f)
	}
	return err
}

// checkLost asks for --lost unless the broker groups lack the same voters. A stopped node looks like a lost one, and
// would give some of them a majority.
func (r *recovery) checkLost(chosen []*survivor, f *console.Nodes) error {
	first := chosen[0].lostVoters(f, nil)
	for _, s := range chosen {
		if lost := s.lostVoters(f, nil); len(r.lost) == 0 && !slices.Equal(lost, first) {
			return command.Usagef("%s lacks %s, but %s lacks %s. Nothing was changed\nname the nodes that will never return with --lost NODE,NODE",
				chosen[0].group.Name, strings.Join(first, " and "), s.group.Name, strings.Join(lost, " and "))
		}
	}
	return nil
}

// recoverAll makes each survivor the only member of its broker group. It can be repeated after a failure.
func recoverAll(cmd *cobra.Command, chosen []*survivor) error {
	first := chosen[0]
	result := recoverResult{memberResult: memberResult{first.group.Name, first.node}}
	for _, s := range chosen {
		if err := s.giveUpOthers(); err != nil {
			return err
		}
		if err := errors.Join(s.Recover(), s.Close()); err != nil {
			return err
		}
		fmt.Fprintf(s.out, "%s is the only member of %s now\n", s.node, s.group.Name)
		result.Groups = append(result.Groups, s.group.Name)
	}
	next := "start it, for instance with: " + first.start
	if first.dev != nil {
		if err := first.dev.Start(first.node); err != nil {
			return err
		}
		next = "it was started"
	}
	fmt.Fprintf(first.out, "%s; the cluster repairs members that start empty; bring the others back with: raftmq raft rejoin NODE %s\n", next, first.named)
	return command.PrintJSON(cmd, result)
}

// nameOtherSurvivors lists the broker groups without a majority that only another node can recover.
func (r *localMember) nameOtherSurvivors(f *console.Nodes) {
	for i := range r.config.Brokers {
		g := &r.config.Brokers[i]
		running, _ := (&localMember{group: g}).answering(f)
		if g.Peer(r.node) == nil && f.Leader(g.Name) == nil && len(running) > 0 && 2*len(running) <= len(g.Peers) {
			fmt.Fprintf(r.out, "%s has no majority either; recover it on %s\n", g.Name, strings.Join(running, " or "))
		}
	}
}

// giveUpOthers sets the directories of the other members aside where dev up would start them: two of three would be a majority of the group as it
// was, elect a leader and acknowledge what nobody sees again.
func (r *localMember) giveUpOthers() error {
	if r.dev == nil {
		return nil
	}
	for _, p := range r.group.Peers {
		if p.ID == r.node {
			continue
		}
		if err := r.setAside(p.ID); err != nil {
			return fmt.Errorf("%w\nstop %s first; %s was not changed", err, p.ID, r.node)
		}
	}
	return nil
}

// silent are the other members of which nobody knows that they have ended, with what is known. Only a machine that refuses connections to a member's Raft
// port says so; a port that takes them and a network that swallows them do not. voters are those that the survivor knows.
// The members on the nodes in empty are known to have no data.
func (r *localMember) silent(ctx context.Context, voters []string, empty ...string) []string {
	said := make([]string, len(r.group.Peers))
	var wg sync.WaitGroup
	for i, p := range r.group.Peers {
		if p.ID != r.node && !slices.Contains(empty, p.ID) {
			wg.Go(func() { said[i] = silence(ctx, p) })
		}
	}
	wg.Wait()
	for _, v := range voters {
		if r.group.Peer(v) == nil {
			said = append(said, v+": it is a voter, but the cluster file has no address for it")
		}
	}
	return slices.DeleteFunc(said, func(s string) bool { return s == "" })
}

// silence is what is known of a peer that may live, "" if it does not.
func silence(ctx context.Context, p config.Peer) string {
	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	conn, err := machine.Dial(ctx, p.Raft)
	switch {
	case err == nil:
		conn.Close()
		return p.ID + ": its Raft port " + p.Raft + " accepts connections, but its admin port does not answer"
	case errno.Is(err, syscall.ECONNREFUSED):
		return ""
	}
	return fmt.Sprintf("%s: %v", p.ID, err)
}

// lookAtAll asks the admin ports of the cluster, and fails if a running node withholds its members.
func (r *localMember) lookAtAll(ctx context.Context) (*console.Nodes, error) {
	f := r.credentials.LookAt(ctx, r.addresses)
	if err := command.Denied(f); err != nil {
		return nil, fmt.Errorf("a running node does not report its broker groups; nothing was changed: %w", err)
	}
	return f, nil
}

// ended returns nil if no member of the group that may have data answers at its admin port.
func (r *localMember) ended(f *console.Nodes) error {
	running, _ := r.answering(f)
	if len(running) == 0 {
		return nil
	}
	answers := "answer"
	if len(running) == 1 {
		answers = "answers"
	}
	return command.Usagef("%s of %s %s; nothing was changed\nif the broker group has a leader, restore the member with raft rejoin; if it cannot elect one, stop these nodes first", strings.Join(running, " and "), r.group.Name, answers)
}
