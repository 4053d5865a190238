package console

import (
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// rate is what the page of all topics shows of one.
func (p *page) rate(topic string) string {
	p.t.Helper()
	return p.evaluate[string](fmt.Sprintf(`[...document.querySelectorAll("tr")].find((r) => r.cells[0].textContent.trim() === %q)?.cells[5].textContent ?? ""`, topic))
}

// Who looks at a topic after its producers have gone sees that nothing comes any more.
func TestRatesEndWithTheTraffic(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/topics")
	p.reads("orders")
	until := func(what string, done func(rate string) bool) {
		t.Helper()
		harness.MustRetry(t, func() error {
			if rate := p.rate("orders"); !done(rate) {
				return fmt.Errorf("%s: the rate is %q", what, rate)
			}
			return nil
		})
	}
	stop := cluster.background(t, "bench", "produce", "--topic", "orders", "--rate", "20", "--duration", "30m", "--no-progress")
	until("while messages come", func(rate string) bool { return rate != "" && rate != "0" })
	stop()
	until("after the last one", func(rate string) bool { return rate == "0" })
}
