package nodes

import (
	"errors"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// sendWithLimits is send with --rate and --ignore-space. A refusal for lack of space names the messages at risk.
func (s *session) sendWithLimits(change layout.Command) (*layout.Status, error) {
	change.Rate, change.IgnoreSpace = s.limits.Rate, s.limits.IgnoreSpace
	var status *layout.Status
	var err error
	if rate := s.limits.BytesPerSecond(); rate > 0 { // an earlier release would ignore it
		if status, err = s.preview(change); err == nil && len(status.Moves) > 0 && status.Rate != rate {
			return nil, errors.New("--rate needs release 0.8 on all nodes; nothing was changed")
		}
	}
	if err == nil {
		status, err = s.send(&change)
	}
	if err == nil || !strings.HasPrefix(err.Error(), layout.NoSpace) {
		return status, err
	}
	change.IgnoreSpace = true
	risks := ""
	if forced, err := s.preview(change); err == nil {
		risks = s.describeRisks(forced.AtRisk)
	}
	return nil, fmt.Errorf("%w\n%snothing was changed; %s", err, risks, command.SpaceHint)
}

// preview is send as with --dry-run.
func (s *session) preview(change layout.Command) (*layout.Status, error) {
	defer func(was bool) { s.dryRun = was }(s.dryRun)
	s.dryRun = true
	return s.send(&change)
}

// describeRisks returns lines that say which messages of the broker groups a full disk could delete.
func (s *session) describeRisks(groups []string) string {
	ctx, cancel := command.WithTimeout(s.cmd.Context(), s.flags.client.Timeout)
	defer cancel()
	var text strings.Builder
	for _, group := range groups {
		report, err := admin.CheckLoss(ctx, admin.RegisteredLeader(s.client, s.cluster, group), loss.Query{Scope: loss.Log})
		if err != nil {
			fmt.Fprintf(&text, "at risk in %s: unknown, %s\n", group, command.Plain(err.Error()))
		} else if report.Messages() > 0 {
			fmt.Fprintf(&text, "at risk in %s: up to %s\n", group, report)
		}
	}
	return text.String()
}

// printLimits says what limits the moves of status, and what they endanger.
func (s *session) printLimits(status *layout.Status) {
	if status.Rate > 0 {
		fmt.Fprintf(s.cmd.OutOrStdout(), "each move copies at most %s per second\n", command.RoundSize(status.Rate))
	}
	if status.LeftOut > 0 {
		fmt.Fprintf(s.cmd.ErrOrStderr(), "warning: the cluster will stay uneven; moves left out for lack of disk space: %d\n", status.LeftOut)
	}
	if len(status.AtRisk) > 0 {
		fmt.Fprintf(s.cmd.ErrOrStderr(), "warning: the moves take disks below store.disk_free_min\n%s", s.describeRisks(status.AtRisk))
	}
}
