package events

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// The events of a row are at most this far from the first. Without the id of an action, which RocketMQ's tools do not
// send, only equal events of different broker groups share a row.
const (
	actionWindow = time.Minute
	equalWindow  = 5 * time.Second
)

// sharedKinds are the events that one action of an administrator causes in several broker groups.
var sharedKinds = []string{"change", "settings", "drained", "undrained"}

// row is one line of the table: an event, or all events of one action. console/web/src/pages/events.tsx has the same
// rules, for a few more kinds.
type row struct {
	events  []event
	printed string // the text, once --follow has printed it
}

// openRows has, by action or text, the rows that later events may join.
type openRows map[string]*row

// add distributes events, which are sorted by time, and returns the rows that got any.
func (open openRows) add(events []event) (changed []*row) {
	listed := map[*row]bool{}
	for _, e := range events {
		key := cmp.Or(e.Action, e.Text)
		r := open[key]
		if r == nil || !r.accepts(e) {
			r = &row{}
			open[key] = r
		}
		r.events = append(r.events, e)
		if !listed[r] {
			listed[r], changed = true, append(changed, r)
		}
	}
	if len(events) > 0 {
		maps.DeleteFunc(open, func(_ string, r *row) bool { return events[len(events)-1].Time.Sub(r.events[0].Time) > actionWindow })
	}
	return changed
}

func (r *row) accepts(e event) bool {
	apart := e.Time.Sub(r.events[0].Time).Abs()
	if e.Action != "" {
		return apart <= actionWindow
	}
	return slices.Contains(sharedKinds, e.Kind) && apart <= equalWindow && !slices.ContainsFunc(r.events, func(other event) bool { return other.Group == e.Group })
}

// groups names the broker groups that recorded the row. The cluster has total of them.
func (r *row) groups(total int) string {
	names := map[string]bool{}
	for _, e := range r.events {
		names[e.Group] = true
	}
	if total > 1 && len(names) == total {
		return "all"
	}
	return strings.Join(slices.Sorted(maps.Keys(names)), ",")
}

// text names the client once, and then each of its distinct changes.
func (r *row) text() (text string) {
	hasMajor := slices.ContainsFunc(r.events, func(e event) bool { return !e.Minor })
	seen := map[[4]string]bool{}
	for _, e := range r.events {
		change := [...]string{e.Fields["request"], e.Fields["on"], e.Fields["with"], e.Fields["changed"]}
		if seen[change] || (e.Minor && hasMajor) {
			continue
		}
		seen[change] = true
		if text == "" {
			text = e.Text
		} else {
			_, what, _ := strings.Cut(e.Text, " at "+e.Fields["from"]+" ")
			text += "; " + cmp.Or(what, e.Text)
		}
	}
	return text
}
