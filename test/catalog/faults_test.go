package catalog

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// A power failure with store.flush = "async" takes back the end of the catalog, and so does a disk snapshot. Neither changes the lineage.
func TestACatalogThatLostChangesDeletesNoTopic(t *testing.T) {
	for name, overtakes := range map[string]bool{"the other group is ahead": false, "the catalog has overtaken it": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, []int{1, 1}, func(c *cluster) {
				g0, g1 := c.groups[0], c.groups[1]
				c.start(g0, g1)
				c.must(g0.at().putUser("revoked", "password"))
				g0.crash()
				disk, databases := g0.members[0].disk.KillClone(), g0.members[0].copyDatabases()
				c.start(g0)
				c.must(errors.Join(g1.at().deleteUser("revoked"), g1.at().putTopic("orders", 0), g1.at().send("orders")))
				g0.crash()
				g0.members[0].disk, g0.members[0].databases = disk, databases
				if overtakes {
					g1.cutFrom(g0)
				}
				c.start(g0)
				c.run(20 * time.Second)
				for i := range 5 {
					if err := g0.at().putTopic(fmt.Sprint("t", i), 0); overtakes {
						c.must(err)
					} else if err == nil {
						c.t.Error("the catalog accepts a change although a broker group is ahead of it")
					}
				}
				c.net.HealAll()
				c.run(20 * time.Second)
				err := g1.at().putTopic("orders", 1)
				if n := g1.messages("orders"); n != 1 {
					c.t.Fatalf("after an update the topic has %d messages", n)
				}
				c.refused(err, "raftmq cluster adopt")
				_, err = c.adopt("g1")
				c.must(errors.Join(err, g1.at().putTopic("orders", 1)))
				c.converge()
				if g0.hasUser("revoked") || g1.messages("orders") != 1 {
					c.t.Errorf("user %v, %d messages", g0.hasUser("revoked"), g1.messages("orders"))
				}
			})
		})
	}
}
