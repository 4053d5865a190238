package eventtext

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
)

// ChangeKinds are the kinds of events that administrators cause.
var ChangeKinds = []string{
	broker.EventChange, broker.EventSettings, broker.EventBackup, broker.EventTransferred, broker.EventDrained, broker.EventUndrained,
	broker.EventAdded, broker.EventPromoted, broker.EventDemoted, broker.EventRemoved,
}

// FilterKinds keeps the events that match kinds.
func FilterKinds(kinds []string, all []state.Event) []state.Event {
	return slices.DeleteFunc(all, func(e state.Event) bool { return !MatchesKinds(kinds, e.Kind, e.Fields) })
}

// MatchesKinds reports whether an event matches a filter. "-kind" excludes a kind, and a filter with only exclusions
// matches all other kinds. An election after a requested transfer also matches the kind of transfers.
func MatchesKinds(kinds []string, kind string, fields map[string]string) bool {
	if kind == broker.EventElection && fields["cause"] == broker.CauseTransferred && slices.Contains(kinds, broker.EventTransferred) {
		return true
	}
	some := slices.ContainsFunc(kinds, func(kind string) bool { return !strings.HasPrefix(kind, "-") })
	return (!some || slices.Contains(kinds, kind)) && !slices.Contains(kinds, "-"+kind)
}

// ParseKinds parses a comma-separated list of event kinds. "changes" expands to ChangeKinds.
func ParseKinds(text string) (kinds []string) {
	for _, kind := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		if kind == "changes" {
			kinds = append(kinds, ChangeKinds...)
		} else {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}
