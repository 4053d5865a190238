package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	retryPause    = 250 * time.Millisecond
	watchInterval = time.Second
	// startTime is how long a node that has just been started may take to report.
	startTime = 10 * time.Second
)

// flags are those that the commands share.
type flags struct {
	client  command.Client
	cluster string
	dryRun  bool
	noWait  bool
	watch   bool // the command waits only to show progress
	limits  command.CopyLimits
}

func (f *flags) add(cmd *cobra.Command, env command.Environment) *cobra.Command {
	f.client.Add(cmd, env)
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "`CLUSTER` name, if the NameServers know several")
	return command.WithJSON(cmd)
}

// addMoving adds the flags of a command that starts moves.
func (f *flags) addMoving(cmd *cobra.Command, env command.Environment) *cobra.Command {
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "show the moves and change nothing")
	cmd.Flags().BoolVar(&f.noWait, "no-wait", false, "return once the moves are planned; --timeout does not limit the waiting")
	f.limits.Add(cmd)
	return f.add(cmd, env)
}

// run sends a command, and passes the status to then, which may change it. With -o json the status is printed
// afterwards.
func (f *flags) run(cmd *cobra.Command, change layout.Command, then func(*session, *layout.Status) error) error {
	return f.client.Connect(func(c *client.Client) error {
		s := &session{flags: f, cmd: cmd, client: c}
		if err := s.awaitNewNodes(change); err != nil {
			return err
		}
		status, err := s.sendWithLimits(change)
		if err == nil {
			err = then(s, status)
		}
		if err != nil {
			return err
		}
		return command.PrintJSON(cmd, status)
	})
}

// session is one run of a command.
type session struct {
	*flags
	cmd          *cobra.Command
	client       *client.Client
	catalogGroup string                       // once it is known
	concerns     func(layout.MoveStatus) bool // if set, the command fails if such a move is blocked
}

// awaitNewNodes gives the empty nodes that are down the time to start, if a command could choose them. Only running
// nodes get members, and a script goes on as soon as it has started one.
func (s *session) awaitNewNodes(change layout.Command) error {
	if len(change.RemoveNodes)+len(change.KeepNodes) == 0 && change.Members == nil && (change.AddGroup == nil || len(change.AddGroup.Nodes) > 0) {
		return nil
	}
	for end := time.Now().Add(min(startTime, s.flags.client.Timeout)); ; {
		status, err := s.send(&layout.Command{})
		if err != nil {
			return err
		}
		var down []string
		for _, n := range status.Nodes {
			isNotKept := len(change.KeepNodes) > 0 && !slices.Contains(change.KeepNodes, n.Name)
			leaves := isNotKept || slices.Contains(change.RemoveNodes, n.Name)
			if !n.Up && len(n.Groups) == 0 && !leaves {
				down = append(down, n.Name)
			}
		}
		if len(down) == 0 {
			return nil
		}
		if time.Now().After(end) {
			fmt.Fprintf(s.cmd.ErrOrStderr(), "warning: nodes that are not running get no members: %s\n", strings.Join(down, ", "))
			return nil
		}
		if !wait.Sleep(s.cmd.Context(), retryPause) {
			return s.cmd.Context().Err()
		}
	}
}

// awaitRoutes reports whether the leader of a broker group has registered within --timeout, so that the next command of
// a script finds it.
func (s *session) awaitRoutes(group string) bool {
	ctx, cancel := command.WithTimeout(s.cmd.Context(), s.flags.client.Timeout)
	defer cancel()
	for {
		all, _ := s.client.Admin().BrokerGroups(ctx, s.cluster) // the next round asks again
		if slices.ContainsFunc(all, func(g client.BrokerGroup) bool { return g.Name == group && g.State == client.BrokerGroupRouted }) {
			return true
		}
		if !wait.Sleep(ctx, retryPause) {
			return false
		}
	}
}

// send repeats a command until it is carried out or refused, or --timeout has passed.
func (s *session) send(change *layout.Command) (*layout.Status, error) {
	ctx, cancel := command.WithTimeout(s.cmd.Context(), s.flags.client.Timeout)
	defer cancel()
	var reason error
	for {
		status, err := s.sendOnce(ctx, change)
		switch {
		case err != nil && reason != nil && wait.Expired(ctx):
			return nil, reason
		case err != nil:
			return nil, err
		case status.NotReady != "":
			reason = errors.New(status.NotReady)
		case status.Nodes != nil:
			return status, nil
		case s.catalogGroup == "":
			s.catalogGroup = status.CatalogGroup
			continue
		default:
			return nil, fmt.Errorf("broker group %s expects the catalog in %s; give all nodes the same cluster file and restart them",
				s.catalogGroup, status.CatalogGroup)
		}
		if !wait.Sleep(ctx, retryPause) {
			return nil, reason
		}
	}
}

// sendOnce asks the catalog group or, until that is known, any broker group that has a leader.
func (s *session) sendOnce(ctx context.Context, change *layout.Command) (*layout.Status, error) {
	group, code := s.catalogGroup, layout.CodeChange
	if group == "" {
		brokers, err := s.client.Admin().Cluster(ctx, s.cluster)
		if err != nil {
			return nil, err
		}
		if other := slices.IndexFunc(brokers, func(b client.ClusterBroker) bool { return b.Cluster != brokers[0].Cluster }); other >= 0 {
			return nil, command.Usagef("the NameServers know the clusters %s and %s; choose one with --cluster", brokers[0].Cluster, brokers[other].Cluster)
		}
		at := slices.IndexFunc(brokers, func(b client.ClusterBroker) bool { return b.Leader() != "" })
		if at < 0 {
			return &layout.Status{NotReady: "no broker group has a leader; see: raftmq cluster status"}, nil
		}
		group = brokers[at].Name
	}
	if s.dryRun || change.IsZero() {
		code = layout.CodeShow
	}

	body, _ := json.Marshal(change) // plain structs always encode
	var status layout.Status
	leaders := []admin.Leader{admin.RegisteredLeader(s.client, s.cluster, group)}
	err := admin.EachLeader(ctx, leaders, admin.Policy{Retry: true}, func(ctx context.Context, leader admin.Leader) error {
		resp, err := leader.Invoke(ctx, code, nil, body)
		if err != nil {
			return err
		}
		return json.Unmarshal(resp.Body, &status)
	}).Err()

	var refusal *client.ResponseError
	switch {
	case client.IsCode(err, protocol.RequestCodeNotSupported):
		return nil, fmt.Errorf("the leader of broker group %s runs a release before 0.6; upgrade all nodes first", group)
	case client.IsCode(err, protocol.InvalidParameter) && errors.As(err, &refusal):
		return nil, &command.ExitError{Code: command.ExitFailed, Err: errors.New(refusal.Remark)}
	}
	return &status, err
}

// leaveBlocked ends the waiting when all moves that are left need the operator.
func (s *session) leaveBlocked(moves []layout.MoveStatus) error {
	for _, m := range moves {
		if s.concerns != nil && s.concerns(m) {
			return fmt.Errorf("the member of %s on %s cannot move yet, and stays queued: %s", m.Group, cmp.Or(m.From, m.To), m.Waiting)
		}
	}
	fmt.Fprintf(s.cmd.ErrOrStderr(), "warning: the moves of %s stay queued: %s\n", moves[0].Group, moves[0].Waiting)
	return nil
}

// follow prints the moves of status and, unless the flags say otherwise, their progress until none is left. It leaves
// the last status in status.
func (s *session) follow(status *layout.Status) error {
	out := s.cmd.OutOrStdout()
	printMoves(out, status.Moves)
	s.printLimits(status)
	if s.dryRun || s.noWait || len(status.Moves) == 0 {
		return nil
	}

	ctx, cancel := invocation.WithSignals(s.cmd.Context())
	defer cancel()
	s.cmd.SetContext(ctx)

	shown, blocked := progress{}, map[string]bool{}
	for _, m := range status.Moves {
		blocked[m.Group] = blocked[m.Group] || (m.Blocked && !s.watch) // an outage that begins later is waited out
	}
	for shown.update(out, status.Moves); len(status.Moves) > 0; {
		if !slices.ContainsFunc(status.Moves, func(m layout.MoveStatus) bool { return !m.Blocked || !blocked[m.Group] }) {
			return s.leaveBlocked(status.Moves)
		}
		if err := command.OutputErr(ctx); err != nil && s.watch {
			return err
		}
		if !wait.Sleep(ctx, watchInterval) {
			return errors.New("interrupted; the moves continue, see: raftmq cluster moves")
		}
		next, err := s.send(&layout.Command{})
		if client.IsUnauthorized(err) {
			return err
		} else if err != nil {
			fmt.Fprintf(s.cmd.ErrOrStderr(), "no progress report: %s\n", command.Readable(err.Error()))
			continue
		}
		*status = *next
		shown.update(out, status.Moves)
	}
	fmt.Fprintln(out, "no moves are left")
	return nil
}
