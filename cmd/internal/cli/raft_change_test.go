package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// members are the ids of the group's members; those of voters end with a +.
func (c *rejoinCluster) members() (ids []string) {
	for _, p := range peersOf(c.t, c.dir) {
		suffix := ""
		if p.Voter {
			suffix = "+"
		}
		ids = append(ids, p.ID+suffix)
	}
	return ids
}

// serves waits until the group acknowledges a message. One whose leader dies over it is sent again, so there may be
// more than were counted.
func (c *rejoinCluster) serves() {
	c.t.Helper()
	harness.Eventually(c.t, "a message is acknowledged", func() bool {
		return harness.Run(c.t, "topic", "produce", "orders", "-m", "one more", "-n", c.namesrv).Code == 0
	})
}

// follower is a node that follows and answers, and is not the one that is named.
func (c *rejoinCluster) follower(not string) (id string) {
	c.t.Helper()
	harness.Eventually(c.t, "a follower answers", func() bool {
		s := statusOf(c.t, c.dir)
		for _, n := range s.Nodes {
			if n.Role == "follower" && n.ID != not && leaderOf(s) != "" {
				id = n.ID
			}
		}
		return id != ""
	})
	return id
}

// TestEveryChangeOfMembers goes through the commands that change members while another member is dead, or silent, and
// while the leader dies. The group acknowledges messages after each, and is as the command says.
func TestEveryChangeOfMembers(t *testing.T) {
	c := newRejoinClusterWith(t, 500*time.Millisecond) // each refusal takes four election timeouts
	address := map[string]string{}
	for _, p := range peersOf(t, c.dir) {
		address[p.Node] = p.Address
	}
	for _, trouble := range []struct{ name, begin, end string }{
		{"dead", "dev kill %s", "dev start %s"},
		{"silent", "dev kill %s --signal STOP", "dev kill %s --signal CONT"},
	} {
		other := c.follower("")
		do := func(line string) {
			harness.MustRun(t, append(strings.Fields(fmt.Sprintf(line, other)), "--dir", c.dir)...)
		}
		do(trouble.begin)
		living := c.follower(other)
		was, aside := c.members(), len(c.aside())
		for _, change := range []string{"remove-peer", "demote", "rejoin"} {
			if change == "rejoin" {
				harness.MustRun(t, "dev", "kill", living, "--dir", c.dir)
			}
			r := harness.Run(t, "raft", change, living, "--dir", c.dir, "--timeout", "20s")
			if r.Code != command.ExitUnhealthy || !strings.Contains(r.Stderr, "nothing was changed") || len(c.aside()) > aside {
				t.Errorf("%s of one while another is %s: %+v", change, trouble.name, r)
			}
			if change == "rejoin" {
				harness.MustRun(t, "dev", "start", living, "--dir", c.dir)
			}
			c.serves()
			if is := c.members(); !slices.Equal(is, was) {
				t.Errorf("%s while another is %s: members %v, before %v", change, trouble.name, is, was)
			}
		}
		harness.MustRun(t, "raft", "remove-peer", other, "--dir", c.dir)
		c.serves()
		do(trouble.end)
		harness.MustRun(t, "raft", "add-peer", other, address[other], "--dir", c.dir)
		c.serves()
		is := c.members()
		// A node that has learned of the removal has set its data aside. Then, and only then, it is a new instance.
		if setAside := c.aside(); len(setAside) > aside {
			at := slices.IndexFunc(was, func(id string) bool { return strings.HasPrefix(id, other+"@") })
			voter := regexp.MustCompile(`^` + other + `@\w+\+$`)
			if len(setAside) != aside+1 || len(is) != len(was) || is[at] == was[at] || !voter.MatchString(is[at]) {
				t.Fatalf("want a new instance of %s: members %v, before %v, set aside %v", other, is, was, setAside)
			}
			was[at] = is[at]
		}
		if !slices.Equal(is, was) {
			t.Errorf("after %s was %s, removed and added: members %v, before %v", other, trouble.name, is, was)
		}
	}

	for _, change := range []string{"demote", "add-peer", "remove-peer", "add-peer", "rejoin"} {
		id := "n1"
		if commandtest.AwaitLeader(t, c.dir) == id {
			harness.MustRun(t, "raft", "transfer-leader", "--dir", c.dir)
		}
		args := []string{"raft", change, id, "--dir", c.dir}
		switch change {
		case "add-peer":
			args = slices.Insert(args, 3, address[id])
		case "rejoin":
			harness.MustRun(t, "dev", "kill", id, "--dir", c.dir)
		}
		done := make(chan harness.Result)
		go func() { done <- harness.Run(t, args...) }()
		harness.MustRun(t, "dev", "crash", "leader", "--dir", c.dir)
		r := <-done
		if r.Code != 0 {
			// The command waits only five seconds for an election, and says "has no leader" if it has sent nothing by then.
			if !regexp.MustCompile(`outcome unknown|nothing was changed|again|has no leader`).MatchString(r.Stderr) {
				t.Errorf("%s while the leader dies: %+v", change, r)
			}
			c.serves()
			harness.MustRun(t, args...)
		}
		c.serves()
		members := c.members()
		at := slices.IndexFunc(members, func(m string) bool { return strings.HasPrefix(m, id+"@") })
		votes := at >= 0 && strings.HasSuffix(members[at], "+")
		if votes != (change == "add-peer" || change == "rejoin") || (at < 0) != (change == "remove-peer") {
			t.Errorf("after %s, while the leader died: %v", change, members)
		}
	}
	harness.Eventually(t, "all is in order", func() bool { return harness.Run(t, "cluster", "status", "--dir", c.dir).Code == 0 })
}

// TestALeaderIsTakenOutAfterItHandedOver: the others need not wait for their timers, and the history has who was taken
// out.
func TestALeaderIsTakenOutAfterItHandedOver(t *testing.T) {
	c := newRejoinClusterWith(t, commandtest.StableTimeout) // no election may have another cause
	for _, tt := range []struct{ change, told string }{{"demote", " was demoted to non-voter"}, {"remove-peer", " was removed from the group"}} {
		s := statusOf(t, c.dir)
		leader := commandtest.AwaitLeader(t, c.dir)
		harness.MustRun(t, "raft", tt.change, leader, "--dir", c.dir)
		harness.Eventually(t, tt.change+" of the leader is told, after it handed over", func() bool { // a member may be asked that is a moment behind
			events := harness.MustRun(t, "events", "--since", "1h", "--dir", c.dir)
			return strings.Contains(events, "took over from "+leader) && !strings.Contains(events, "stopped responding") && strings.Contains(events, leader+tt.told)
		})
		for _, n := range s.Nodes {
			if n.ID == leader {
				harness.MustRun(t, "raft", "add-peer", leader, n.Raft, "--dir", c.dir)
			}
		}
	}
}
