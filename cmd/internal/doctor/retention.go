package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
)

// topicsListedMax bounds the topics that one finding names.
const topicsListedMax = 20

// reserveTimes lists, for each running broker group, the topics with a reserve.time that a release before 0.6 stored
// and that has no effect.
func reserveTimes(ctx context.Context, r *report, found *console.Nodes) {
	for _, group := range found.Groups() {
		judgeReserveTimes(r, group, askTopics(ctx, found, group))
	}
}

// askTopics asks the members of a broker group until one answers. Other checks report members that do not.
func askTopics(ctx context.Context, found *console.Nodes, group string) []console.Topic {
	ctx, cancel := command.WithTimeout(ctx, askTimeout)
	defer cancel()
	for i := range found.Members {
		if m := &found.Members[i]; m.Group == group {
			if topics, err := found.Client(m.Admin).Topics(ctx, group); err == nil {
				return topics
			}
		}
	}
	return nil
}

func judgeReserveTimes(r *report, group string, topics []console.Topic) {
	var inactive []string
	for _, t := range topics {
		if t.InactiveReserveTime != "" {
			inactive = append(inactive, fmt.Sprintf("%s (%sh)", t.Name, t.InactiveReserveTime))
		}
	}
	if len(inactive) == 0 {
		return
	}
	list := strings.Join(inactive[:min(len(inactive), topicsListedMax)], ", ")
	if more := len(inactive) - topicsListedMax; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	r.warn("retention", group, "reserve.time was set before release 0.6 and has no effect: "+list,
		"put it into effect with raftmq topic create TOPIC --retention DURATION, or remove it with --retention default")
}
