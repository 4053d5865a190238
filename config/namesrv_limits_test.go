package config

import (
	"slices"
	"testing"
)

func TestNamesrvLimitsMustFitTheBrokerGroups(t *testing.T) {
	l, err := Load(Source{File: "testdata/two-groups.hcl"})
	if err != nil {
		t.Fatal(err)
	}
	first, second := len(l.Brokers[0].Peers), len(l.Brokers[1].Peers)
	for below, want := range [][]string{nil, {"namesrv.groups_max", "namesrv.members_max", "namesrv.connections_max"}} {
		c := l.Config
		c.Namesrv.GroupsMax, c.Namesrv.MembersMax, c.Namesrv.ConnectionsMax = 2-below, max(first, second)-below, first+second+1-below
		var keys []string
		for _, p := range c.Validate() {
			keys = append(keys, p.Key)
		}
		if !slices.Equal(keys, want) {
			t.Errorf("limits %d below what is needed: problems with %v, want %v", below, keys, want)
		}
	}
}
