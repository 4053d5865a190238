package events

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/console"
)

func TestEventsOfOneActionShareARow(t *testing.T) {
	change := func(group string, second int64, action, what string) event {
		return event{group, console.Event{Time: time.Unix(second, 0), Kind: "change", Action: action, Minor: what == "minor",
			Text: "u at h " + what, Fields: map[string]string{"request": what, "from": "h"}}}
	}
	for name, c := range map[string]struct {
		events []event
		want   string
	}{
		"one action":           {[]event{change("a", 0, "1", "x"), change("b", 20, "1", "x")}, "all x"},
		"two actions":          {[]event{change("a", 0, "1", "x"), change("b", 0, "2", "x")}, "a x|b x"},
		"different changes":    {[]event{change("a", 0, "1", "x"), change("a", 0, "1", "y")}, "a x; y"},
		"an implied change":    {[]event{change("a", 0, "1", "minor"), change("a", 0, "1", "x")}, "a x"},
		"an id that is reused": {[]event{change("a", 0, "1", "x"), change("a", 61, "1", "minor")}, "a x|a minor"},
		"a tool without ids":   {[]event{change("a", 0, "", "x"), change("b", 1, "", "x"), change("a", 2, "", "x"), change("b", 9, "", "x")}, "all x|a x|b x"},
	} {
		var rows []string
		for _, r := range (openRows{}).add(c.events) {
			rows = append(rows, r.groups(2)+strings.TrimPrefix(r.text(), "u at h"))
		}
		if got := strings.Join(rows, "|"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
