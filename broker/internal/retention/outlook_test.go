package retention

import (
	"testing"

	"github.com/raftmq/raftmq/raftlog/diskspace"
)

func TestOutlook(t *testing.T) {
	own := diskspace.Contents{Needed: 300, Dispensable: 50, Preallocated: 5}
	others := []diskspace.Contents{{Dispensable: 320, Preallocated: 5}, {Needed: 60, Dispensable: 40}}
	for name, c := range map[string]struct {
		limits Limits
		others []diskspace.Contents
		want   Outlook
	}{
		"delete":                    {Limits{free: 100}, nil, Outlook{Held: 745, Room: 150, FreeMin: 100, Deletes: true}},
		"refuse":                    {Limits{free: 100, keepUnread: true}, nil, Outlook{Held: 745, Room: 240, FreeMin: 100}},
		"delete on a shared disk":   {Limits{free: 100}, others, Outlook{Held: 380, Room: 170, FreeMin: 100, Deletes: true}},
		"refuse on a shared disk":   {Limits{free: 100, keepUnread: true}, others, Outlook{Held: 380, Room: 600, FreeMin: 100}},
		"no minimum":                {Limits{}, others, Outlook{Held: 790, Room: 190, FreeMin: 10}},
		"a minimum out of reach":    {Limits{free: 600}, nil, Outlook{Held: 745, Room: 230, FreeMin: 20, Deletes: true}},
		"within reach with several": {Limits{free: 600}, others, Outlook{Held: 380, Room: 0, FreeMin: 600, Deletes: true}},
	} {
		if got := c.limits.outlook(1000, 200, 10, own, c.others); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
