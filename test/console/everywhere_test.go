package console

import (
	"strconv"
	"testing"
)

// A cluster of two broker groups has the same users in both. Where one does not answer, the page says which, and the same again does the rest.
func TestUsersAreTheSameInAllBrokerGroups(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	two := newGroup(t)
	must := func(args ...string) {
		t.Helper()
		two.must(t, append(args, "--dir", two.dir)...)
	}
	must("dev", "up", "--groups", "2", "--nodes", "1", "--port-base", strconv.Itoa(portBase()+twoGroupsOffset))
	first := two.all(t)[0]
	p := open(t, first.Admin, "en")
	p.visit("/users")
	p.reads("There are no users", "Changes are made in all broker groups: RaftNode00, RaftNode01.")
	create := func() {
		t.Helper()
		p.press("New user…")
		p.fill("Name", "shop")
		p.fill("Password", "canary")
		p.press("Do it")
	}
	must("dev", "kill", "n1")
	create()
	p.reads("it is done in 1 of 2 broker groups, and not in RaftNode01; do it again for the rest")
	must("dev", "start", "n1")
	p.clickOn("//dialog/header/button")
	p.reads("shop", "Missing in RaftNode01")
	create()
	p.gone("dialog")
	p.gone("td .deny")
	var groups []struct {
		Group string
		Users []struct{ Name string }
	}
	read(t, first.Admin, "/v1/users", &groups)
	for _, g := range groups {
		if len(g.Users) != 1 || g.Users[0].Name != "shop" {
			t.Errorf("%s has the users %v", g.Group, g.Users)
		}
	}
}
