package console

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// submitUntil submits a dialog until an expression is true. It submits again only after an error that says that a
// request has timed out, or that the node which was just started is not found yet. Any other error stays on the page,
// and fails the test.
func (p *page) submitUntil(verb, done string) {
	p.t.Helper()
	const notYet = `/deadline exceeded|no member of broker group RaftNode01 here|RaftNode01 has no serving leader/`
	harness.MustRetry(p.t, func() error {
		p.press(verb)
		p.rests() // the previous error is gone
		p.holds(done + " || " + notYet + `.test(document.querySelector("dialog .notice.critical")?.innerText)`)
		if !p.evaluate[bool](done) {
			return fmt.Errorf("%s is false:\n%s", done, p.text())
		}
		return nil
	})
}

// A cluster of two broker groups has the same users in both. Where one does not answer, the page says which, and the
// same again does the rest.
func TestUsersAreTheSameInAllBrokerGroups(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	two := newGroup(t)
	two.Up("--groups", "2", "--nodes", "1", "--port-base", strconv.Itoa(harness.FreeBase(t)))
	first := two.Nodes()[0]
	p := open(t, first.Admin, "en")
	p.visit("/users")
	p.reads("There are no users", "Changes apply to all broker groups: RaftNode00, RaftNode01.")
	fillUser := func() {
		t.Helper()
		p.press("Create user")
		p.fill("Name", "shop")
		p.fill("Password", "canary")
	}
	two.Kill("n1")
	fillUser()
	p.submitUntil("Create user", showing("the change was applied in 1 of 2 broker groups, but not in RaftNode01; repeat it for the rest"))
	two.Start("n1")
	p.closeDialog()
	two.must(t, "user", "update", "shop", "--disable=false", "--dir", two.Dir) // RaftNode01 answers once it has the user from the catalog
	var groups []struct {
		Group, Error string
		Users        []struct{ Name string }
	}
	harness.MustRetry(t, func() error { // the console's cached view of the nodes may be from before the start of n1
		groups = nil
		read(t, first.Admin, "/v1/users", &groups)
		for _, g := range groups {
			if g.Error != "" {
				return fmt.Errorf("the users of %s were not read: %s", g.Group, g.Error)
			}
		}
		return nil
	})
	for _, g := range groups {
		if len(g.Users) != 1 || g.Users[0].Name != "shop" {
			t.Errorf("%s has the users %v", g.Group, g.Users)
		}
	}
	p.visit("/users")
	p.reads("shop")
	p.gone("td div.critical")

	// Creating a topic does not overwrite one that only another broker group has.
	p.visit("/topics?group=RaftNode01")
	p.press("Create topic")
	p.fill("Name", "shared")
	p.tick("Apply to all broker groups")
	p.submitUntil("Create topic", dialogClosed)
	p.visit("/topics?group=RaftNode00")
	p.press("Create topic")
	p.fill("Name", "shared")
	p.submitUntil("Create topic", showing("shared already exists in RaftNode01. Nothing was changed."))
	p.tick("Apply to all broker groups")
	p.submitUntil("Create topic", dialogClosed)
	p.reads("8 queues")

	// The dialog that deletes it stays until the broker group that was down has deleted it too.
	two.Kill("n1")
	p.press("Delete topic")
	p.fill("Type the name to confirm", "shared")
	p.submitUntil("Delete topic", showing("Applied in 1 of 2 broker groups"))
	p.reads("this topic does not exist", "Applied in 1 of 2 broker groups")
	two.Start("n1")
	p.submitUntil("Delete topic", dialogClosed)
	p.visit("/topics?group=RaftNode01")
	p.reads("Send your first message")
	p.visit("/topics?group=RaftNode00")
	p.reads("Send your first message", "raftmq topic produce orders -m hello")
	p.press("Create topic")
	p.fill("Name", "both")
	p.submitUntil("Create topic", dialogClosed)
	p.visit("/topics/both?group=RaftNode01")
	p.reads("8 queues")
}
