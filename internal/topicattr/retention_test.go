package topicattr

import (
	"maps"
	"strings"
	"testing"
	"time"
)

func TestParseRetention(t *testing.T) {
	for text, want := range map[string]string{"90m": "90m", "720h": "30d", "1d12h": "36h", "30D": "30d", "1h0m0s": "1h",
		"61s": "61s", "1.5h": "90m", "36500d": "36500d"} {
		if d, err := ParseRetention(text); err != nil || FormatRetention(d) != want {
			t.Errorf("%s gives %s, %v; want %s", text, FormatRetention(d), err, want)
		}
	}
	for _, text := range []string{"", "0", "72", "59s", "1m500ms", "-1h", "d", "1d-1h", "3M", "36501d", "65535d2000000h", "soon"} {
		if d, err := ParseRetention(text); err == nil {
			t.Errorf("%q is accepted as %s", text, d)
		}
	}
}

func TestParseHours(t *testing.T) {
	for text, want := range map[string]time.Duration{"-1": 0, "0": 0, "72": 72 * time.Hour} {
		if d, err := ParseReserveTime(text); err != nil || d != want {
			t.Errorf("%s gives %s, %v", text, d, err)
		}
	}
	for _, text := range []string{"", "-2", "1h", "876001", "9223372036854775807"} {
		if d, err := ParseReserveTime(text); err == nil {
			t.Errorf("%q is accepted as %s", text, d)
		}
	}
}

// attributes reads "HOURS/DURATION", where an empty part is an attribute that is not set.
func attributes(text string) map[string]string {
	hours, retention, _ := strings.Cut(text, "/")
	all := map[string]string{"reserve.time": hours, "retention": retention}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

func TestAlign(t *testing.T) {
	for _, c := range []struct{ name, old, changed, want string }{
		{"hours are set", "/", "48/", "48/2d"},
		{"a duration is set", "/", "/120m", "2/2h"},
		{"a duration has no whole hours", "2/2h", "2/90m", "/90m"},
		{"hours replace a duration", "/90m", "1/90m", "1/1h"},
		{"both are set", "/", "2/2h", "2/2h"},
		{"both disagree", "/", "3/2h", ""},
		{"hours are removed", "2/2h", "/2h", "/"},
		{"the duration is removed", "2/2h", "2/", "/"},
		{"-1 means the default", "2/2h", "-1/2h", "-1/"},
		{"0 means the default", "/90m", "0/90m", "0/"},
		{"another spelling", "2/2h", "2/120m", "2/2h"},
		{"old hours stay inactive", "72/", "72/", "72/"},
		{"old hours are activated", "72/", "72/72h", "72/3d"},
		{"old hours are changed", "72/", "5/", "5/5h"},
		{"old hours are replaced", "72/", "72/90m", "/90m"},
		{"old hours are removed", "72/", "/", "/"},
	} {
		got := attributes(c.changed)
		err := AlignRetention(attributes(c.old), got)
		if (err != nil) != (c.want == "") || (err == nil && !maps.Equal(got, attributes(c.want))) {
			t.Errorf("%s: got %v, %v; want %s", c.name, got, err, c.want)
		}
		if err == nil && IsReserveTimeInactive(got) != (c.want == "72/") {
			t.Errorf("%s: inactive is %v", c.name, IsReserveTimeInactive(got))
		}
	}
}
