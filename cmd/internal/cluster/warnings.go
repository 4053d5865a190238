package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/health"
)

const (
	// warningsShown is how many warnings "cluster status" prints.
	warningsShown = 3
	// warningsWait bounds the time that they add to the command.
	warningsWait = time.Second
)

// warningsNotice has the first warnings about a healthy cluster, or about one of its broker groups. It leaves out what
// a broker group does not report in time, which raftmq doctor then shows.
func warningsNotice(ctx context.Context, f *console.Nodes, group string) string {
	ctx, cancel := command.WithTimeout(ctx, warningsWait)
	defer cancel()
	report, _ := f.Health(ctx) // a broker group that fails is missing from it
	return describeWarnings(report.Findings, group)
}

func describeWarnings(findings []health.Finding, group string) string {
	findings = slices.DeleteFunc(findings, func(f health.Finding) bool {
		isSelected := group == "" || slices.Contains(strings.Split(f.Params["group"], ", "), group)
		return !isSelected || f.ID == health.GroupUnreachable.ID // uncheckedNotice says that
	})
	if len(findings) == 0 {
		return ""
	}

	var lines strings.Builder
	for _, f := range findings[:min(len(findings), warningsShown)] {
		fmt.Fprintf(&lines, "%s\n→ %s\n", command.Readable(f.Summary), command.Readable(f.Action))
	}
	if more := len(findings) - warningsShown; more > 0 {
		fmt.Fprintf(&lines, "raftmq doctor lists %d more.\n", more)
	}
	return lines.String() + "\n"
}
