package console

import (
	"fmt"
	"net/http"
	"testing"
)

func TestSummaryCoversAllBrokerGroups(t *testing.T) {
	c := startCluster(t, "", "g", "h")
	here := c.nodes[0]
	for _, n := range c.nodes {
		at := "/v1/groups/" + n.group
		c.must(n, anonymous, "PUT", at+"/topics/orders", `{"queues":1}`)
		c.must(n, anonymous, "PUT", at+"/topics/only-"+n.group, `{"queues":1}`)
		c.must(n, anonymous, "PUT", at+"/consumers/billing", `{}`)
		c.must(n, anonymous, "POST", at+"/consumers/billing/reset", `{"topic":"orders","to":"first"}`)
		c.must(n, anonymous, "POST", at+"/topics/orders/messages", `{"body":"x"}`)
	}
	c.must(here, anonymous, "PUT", "/v1/groups/g/topics/%25RETRY%25billing", `{"queues":1}`)
	c.must(here, anonymous, "POST", "/v1/groups/g/topics/%25RETRY%25billing/messages", `{"body":"x"}`)
	c.sample()
	for path, want := range map[string]string{
		"/v1/summary":          "3 topics, orders has 2; 1 consumer groups, lag 2, billing has 2+1",
		"/v1/groups/g/summary": "2 topics, orders has 1; 1 consumer groups, lag 1, billing has 1+1",
		"/v1/groups/h/summary": "2 topics, orders has 1; 1 consumer groups, lag 1, billing has 1+0",
	} {
		var s summary
		c.eventually("all broker groups answer", func() bool { s = fetch[summary](c, here, anonymous, path); return len(s.Missing) == 0 })
		topic, consumer := s.BusiestTopics[0], s.LargestLag[0]
		if got := fmt.Sprintf("%d topics, %s has %d; %d consumer groups, lag %d, %s has %d+%d",
			s.Topics, topic.Name, topic.Messages, s.Consumers, s.Lag, consumer.Name, consumer.Lag, consumer.Retries); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	if status, answer := c.ask(here, anonymous, "GET", "/v1/groups/none/summary", ""); status != http.StatusNotFound {
		t.Errorf("an unknown broker group: %d %s", status, answer)
	}
}

func TestSummaryRanksBySumsAndNamesWhatIsMissing(t *testing.T) {
	part := func(prefix string) (p groupTotals) {
		for i := range summaryRows {
			p.consumers = append(p.consumers, consumerTotal{Name: fmt.Sprint(prefix, i), Lag: 10})
		}
		p.consumers = append(p.consumers, consumerTotal{Name: "everywhere", Lag: 6})
		return p
	}
	s := sumGroups([]string{"a", "b", "c"}, []groupTotals{part("a"), {missing: true}, part("c")})
	if len(s.LargestLag) != summaryRows || s.LargestLag[0].Name != "everywhere" || s.Lag != 112 || s.Consumers != 11 || fmt.Sprint(s.Missing) != "[b]" {
		t.Errorf("%+v", s)
	}
}
