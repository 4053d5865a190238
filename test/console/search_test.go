package console

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

var haystack = flag.Int("haystack", 0, "number of messages among which TestAWholeTopicIsSearched also measures a search")

func TestAWholeTopicIsSearched(t *testing.T) {
	t.Parallel()
	cluster := startNodes(t, 3)
	cluster.must(t, "topic", "create", "sales")
	cluster.must(t, "topic", "produce", "sales", "-m", "<b>Order 1017</b>", "--property", "region=eu")
	cluster.must(t, "bench", "produce", "--topic", "sales", "--messages", fmt.Sprint(max(*haystack, 9000)), "--concurrency", "512", "--warmup", "0s")
	p := open(t, cluster.Nodes()[0].Admin, "en")
	search := func(label, text string) {
		p.visit("/topics/sales")
		p.fill(label, text)
		p.press("Search")
	}
	search("SQL92 expression", "region IS NULL")
	p.holds(`/found 1\d\d\./.test(document.body.innerText)`) // a slow step has fewer matches
	p.press("Continue")
	p.holds(`/found 2\d\d\./.test(document.body.innerText)`)
	search("SQL92 expression", "region =")
	p.reads("invalid search")
	p.visit("/topics/sales?from=2200-01-01T00:00:00Z")
	p.reads("The time range begins in the future.")
	search("Contains text", "order 1017")
	if *haystack > 0 {
		p.press("Stop")
		p.screenshot("search-stopped")
		p.press("Continue")
	}
	p.reads("<b>Order 1017</b>", "found 1.")
	p.gone("progress")
	p.holds(`document.querySelector("mark").textContent === "Order 1017" && location.search === "?text=order+1017"`)
	for _, body := range []string{
		`{"note":"` + strings.Repeat("deliver to the back door, ", 12) + `","city":"\u4e0a\u6d77","order":1018}`, `{"order":1019,"city":"上海"}`,
	} {
		cluster.must(t, "topic", "produce", "sales", "-m", body, "--tag", "paid")
	}
	cluster.must(t, "topic", "produce", "sales", "-m", `{"order":1020}`, "--property", "warehouse=上海 Pudong")
	p.holds(`(history.pushState(null, "", "?text=上海"), dispatchEvent(new PopStateEvent("popstate")), true)`)
	p.reads(`"city":"上海","order":1018`, "warehouse: 上海 Pudong", "found 3.")
	p.gone("progress")
	p.screenshot("search")
	p.holds(`(history.back(), true)`)
	p.reads("<b>Order 1017</b>", "found 1.")
	p.visit("/topics/sales?text=order+1017") // as a colleague opens the link
	p.reads("<b>Order 1017</b>", "found 1.")
	p.holds(`[...document.querySelectorAll("input")].some((input) => input.value === "order 1017")`)
	p.gone("progress")

	for round := 0; *haystack > 0 && round < 3; round++ {
		t.Log("without a search:", cluster.must(t, liveTraffic("10s")...), cluster.memory(t))
		var report strings.Builder
		live := cluster.command(liveTraffic("1h")...)
		live.Stdout = &report
		if err := live.Start(); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		p.press("Search")
		p.reads("No match so far")
		p.reads("found 1.")
		p.gone("progress")
		took, memory := time.Since(began), cluster.memory(t)
		_ = live.Process.Signal(os.Interrupt) // the report shows a failure
		_ = live.Wait()
		t.Log("during a search of", took, &report, memory)
	}
}

func liveTraffic(duration string) []string {
	return []string{"bench", "e2e", "--rate", "200", "--warmup", "1s", "--duration", duration, "--no-progress"}
}

// memory returns the anonymous memory of the node of each member.
func (g *group) memory(t *testing.T) (all []string) {
	for _, n := range g.Nodes() {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID)) // only Linux has it
		all = append(all, regexp.MustCompile(`RssAnon:.*`).FindString(string(status)))
	}
	return all
}
