package catalog

import (
	"fmt"
	"sync"
	"testing"
)

// The OpenMessaging Benchmark creates all its topics at once, on every member.
func TestAThousandTopicsAreCreatedAtOnce(t *testing.T) {
	const topics = 1000
	simulate(t, []int{3, 3}, func(c *cluster) {
		c.start(c.groups...)
		for _, g := range c.groups {
			errs := make([]error, topics)
			var all sync.WaitGroup
			for i := range topics {
				all.Go(func() { errs[i] = g.members[i%len(g.members)].at().putTopic(fmt.Sprint("t", i), 0) })
			}
			all.Wait()

			for i, err := range errs {
				c.must(err)
				if g.state().Topic(fmt.Sprint("t", i)) == nil {
					c.t.Fatalf("%s lacks topic %d", g.Name, i)
				}
			}
		}
		c.converge()
	})
}
