package eventtext

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
)

// Describe returns the English text of an event.
func Describe(e *state.Event) string {
	f := e.Fields
	switch e.Kind {
	case broker.EventElection:
		return describeElection(e)
	case broker.EventStarted:
		return e.Node + map[string]string{"crash": " restarted after a crash", "stop": " restarted after a planned shutdown"}[f["after"]] + describeStart(f)
	case broker.EventStopped:
		return e.Node + " was shut down"
	case broker.EventDrained:
		return e.Node + " was drained: its leadership and clients moved to other nodes"
	case broker.EventUndrained:
		return e.Node + " is back in service after a drain"
	case broker.EventTransferred:
		return e.Node + " transferred leadership" + describeRequester(f["by"])
	case broker.EventStalled:
		if took := milliseconds(f["took_ms"]); took != "" {
			return "the disk of " + e.Node + " stalled for " + took
		}
		return "the disk of " + e.Node + " stopped responding"
	case broker.EventDiskFull:
		return "the disk of " + e.Node + " is full: " + f["text"]
	case broker.EventDiskFree:
		return "the disk of " + e.Node + " has free space again"
	case broker.EventDamaged:
		return e.Node + " found corrupt data: " + f["text"]
	case broker.EventObjectDamaged:
		return e.Node + " cannot read the archived object " + f["object"] + ": " + f["text"]
	case broker.EventAddressTaken:
		return e.Node + " took over the floating address " + f["address"] + " of " + f["owner"]
	case broker.EventAddressReturned:
		return e.Node + " took its floating address " + f["address"] + " back"
	case broker.EventRepaired:
		if f["from"] == "" {
			return e.Node + " repaired a file from its log: " + f["text"]
		}
		return e.Node + " repaired a file with a copy from " + f["from"] + ": " + f["text"]
	case broker.EventRepairing:
		return "the member of " + f["group"] + " on " + f["member"] + " is empty or missing, and is being repaired"
	case broker.EventAdded:
		return f["member"] + " was added as a non-voter"
	case broker.EventPromoted:
		return f["member"] + " was promoted to voter"
	case broker.EventDemoted:
		return f["member"] + " was demoted to non-voter"
	case broker.EventRemoved:
		return f["member"] + " was removed from the group"
	case broker.EventLevel:
		return "the feature level was raised to " + f["level"]
	case broker.EventSettings:
		by := f["by"]
		if from := f["from"]; from != "" && from != by {
			by += " at " + from
		}
		return by + " changed settings: " + f["changed"]
	case broker.EventConsumerStalled, broker.EventUnread, broker.EventUnreadDeleted, broker.EventQueuesKept:
		return describeConsumption(e.Kind, f)
	case broker.EventChange:
		return describeChange(f)
	case broker.EventBackup:
		if archive := f["archive"]; archive != "" {
			return e.Node + " backed the broker group up into archive " + archive
		}
		return f["to"] + " downloaded a backup from " + e.Node
	}
	return strings.TrimSpace(e.Node + " " + e.Kind + " " + formatFields(f)) // the kind is from a newer release
}

func describeConsumption(kind string, f map[string]string) string {
	switch kind {
	case broker.EventConsumerStalled:
		return "Client " + f["client"] + " of consumer group " + f["group"] + " has finished nothing for five minutes. Messages that it holds: " + f["messages"]
	case broker.EventUnreadDeleted:
		return describeUnreadDeletion(f)
	case broker.EventQueuesKept:
		return "topic " + f["topic"] + " keeps " + f["queues"] + " read queues instead of " + f["requested"] + ". Unread messages in the others: " + f["messages"]
	}
	return describeUnread(f)
}

func describeUnreadDeletion(f map[string]string) string {
	subject := "topic " + f["topic"]
	if f["topic"] == "" {
		subject = "consumer group " + f["group"]
	}
	return subject + " was deleted. Unread messages: " + f["messages"]
}

func describeElection(e *state.Event) string {
	f := e.Fields
	text := e.Node + " took over from " + f["former"]
	switch {
	case f["former"] == "":
		text = e.Node + " was elected leader"
	case f["former"] == e.Node:
		text = e.Node + " was re-elected after the members lost contact"
	default:
		text += map[string]string{
			string(raftlog.CauseDeath): ", which crashed", string(raftlog.CauseSilence): ", which stopped responding",
			string(raftlog.CauseHandOver): ", which transferred leadership",
			broker.CauseStopped:           ", which was shut down", broker.CauseDrained: ", which was drained", broker.CauseTransferred: describeRequester(f["by"]),
			broker.CauseDamaged: ", whose data is corrupt", broker.CauseStalled: ", whose disk stalled",
		}[f["cause"]]
	}
	if leaderless := milliseconds(f["leaderless_ms"]); leaderless != "" {
		text += "; no leader for " + leaderless
	} else if gap := milliseconds(f["gap_ms"]); gap != "" { // older releases record only this, which includes the producers' idle time
		text += "; " + gap + " between acknowledged sends"
	}
	return text
}

func describeRequester(by string) string {
	if by == "" {
		return ", on request"
	}
	return ", at the request of " + by
}

func describeStart(f map[string]string) string {
	build := f["build"]
	if f["commit"] != "" {
		build += " (" + f["commit"] + ")"
	}
	if f["after"] == "" {
		return " started, release " + build
	}
	return ", release " + build
}

func describeUnread(f map[string]string) string {
	text := fmt.Sprintf("retention removed messages of topic %s that consumer group %s had not consumed", f["topic"], f["group"])
	if n, err := strconv.Atoi(f["groups"]); err == nil && n > 1 {
		text += fmt.Sprintf(" (other subscriptions affected: %d)", n-1)
	}
	return text + "; messages removed: " + f["messages"]
}

// milliseconds formats a number of milliseconds as a duration. It returns "" if text is not a number.
func milliseconds(text string) string {
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return ""
	}
	d := time.Duration(ms) * time.Millisecond
	if d >= 10*time.Second {
		d = d.Round(100 * time.Millisecond)
	}
	return d.String()
}

func formatFields(f map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(f)) {
		all = append(all, name+"="+f[name])
	}
	return strings.Join(all, " ")
}
