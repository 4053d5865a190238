package console

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/raftmq/raftmq/test/harness"
)

// firstRowIs waits until the first cell of the page's table has a text.
func (p *page) firstRowIs(text string) {
	p.t.Helper()
	p.holds(fmt.Sprintf(`document.querySelector("td")?.innerText.trim() === %q`, text))
}

// manyGroups returns the API's list of n consumer groups. The lag of each is its number.
func manyGroups(n int) (groups []any) {
	for i := range n {
		groups = append(groups, map[string]any{"name": fmt.Sprint("group-", i), "enabled": true, "lag": i, "clients": 0,
			"topics": 1, "retries": 0, "dead_letters": 0})
	}
	return groups
}

// A list of 2,000 rows is sorted, searched and paged as a whole, while only one page of it is in the document.
func TestLongLists(t *testing.T) {
	t.Parallel()
	p := open(t, fakeNode(t, map[string]any{"/v1/groups/g/consumers": manyGroups(2000)}), "en")
	p.visit("/groups")
	p.reads("1–50 of 2,000")
	p.firstRowIs("group-1999")
	p.holds(`document.querySelectorAll("tbody tr").length === 50`)
	p.press("Consumer group")
	p.firstRowIs("group-0")
	p.press("Next")
	p.firstRowIs("group-50") // numbers in names sort as numbers
	p.shortcut("/", 0)
	p.holds(`document.activeElement.type === "search"`)
	p.do(chromedp.KeyEvent("GROUP-1234"))
	p.firstRowIs("group-1234")
	p.do(chromedp.KeyEvent("5"))
	p.reads("No results for “GROUP-12345”")
}

// A chart shows the values under the pointer with their unit and time zone, and names an election, or counts
// those that lie close together. The time range is part of the address.
func TestCharts(t *testing.T) {
	t.Parallel()
	const samples, step = 181, 5
	begin := time.Date(2026, 1, 31, 6, 0, 0, 0, time.UTC)
	var times, rates []int64
	for i := range int64(samples) {
		times, rates = append(times, begin.Unix()+i*step), append(rates, 1200)
	}
	rates[samples-1] = 7
	elections := []any{map[string]any{"time": begin.Add(samples / 2 * step * time.Second), "node": bold}}
	for i := range 40 { // around the first quarter
		elections = append(elections, map[string]any{"time": begin.Add(time.Duration(185+2*i) * time.Second), "node": fmt.Sprint("burst-", i)})
	}
	history := map[string]any{"step": step, "times": times, "values": map[string]any{"in": rates}, "latest": map[string]any{"in": 7}, "elections": elections}
	p := open(t, fakeNode(t, map[string]any{"/v1/groups/g/series": history}), "en")
	p.call(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Shanghai"})
	p.visit("/")
	p.reads("Throughput", "In 7 msg/s", "Times in UTC+8")
	p.holds(`document.querySelector(".u-over") !== null`)
	hover := func(share float64, texts ...string) {
		harness.MustRetry(t, func() error { // a chart that is laid out again loses its cursor
			box := p.evaluate[struct{ X, Y, Width, Height float64 }](`document.querySelector(".u-over").getBoundingClientRect().toJSON()`)
			x, y := box.X+box.Width*share, box.Y+box.Height/2
			p.do(chromedp.MouseEvent("mouseMoved", x, y+1))
			p.do(chromedp.MouseEvent("mouseMoved", x, y))
			p.rests()
			return p.shows(texts...)
		})
	}
	hover(0.5, "2026-01-31 14:07:30 UTC+8", "In 1,200 msg/s", bold+" became leader")
	p.lacks("40 elections")
	hover(0.25, "40 elections, most recently:", "burst-37 became leader", "burst-39 became leader")
	p.lacks("burst-36")
	p.press("24 h")
	p.holds(`location.search === "?range=24h"`)
	p.visit("/?range=24h")
	p.holds(`document.querySelector('[aria-pressed="true"]')?.textContent === "24 h"`)
}

// On a phone the navigation is behind a button and a wide table scrolls by itself. The chosen theme and language
// survive a reload.
func TestPhoneThemeAndLanguage(t *testing.T) {
	t.Parallel()
	p := open(t, fakeNode(t, map[string]any{"/v1/groups/g/consumers": manyGroups(3)}), "en")
	p.do(chromedp.EmulateViewport(375, 700))
	p.visit("/bench")
	p.clickOn(`//button[@aria-label="Show menu"]`)
	p.press("Consumer groups")
	p.reads("group-2")
	p.lacks("Audit log")
	p.holds(`document.documentElement.scrollWidth <= innerWidth`)
	p.clickOn(`//button[@aria-label="Switch to dark theme"]`)
	p.press("中文")
	p.holds(`document.documentElement.lang === "zh-CN"`)
	p.visit("/groups")
	p.reads("创建消费者组")
	p.holds(`getComputedStyle(document.documentElement).colorScheme === "dark"`)
}

// A broker group of an older release has neither the new routes nor the new fields. Its pages say so, and invent no
// values.
func TestOlderRelease(t *testing.T) {
	t.Parallel()
	const topic, consumer, notFound = "/v1/groups/g/topics/orders", "/v1/groups/g/consumers/billing", errorStatus(http.StatusNotFound)
	none := []any{}
	p := open(t, fakeNode(t, map[string]any{
		topic:                      map[string]any{"name": "orders", "perm": 6, "write_queues": 4, "queues": none, "readers": none},
		topic + "/series":          notFound,
		consumer:                   map[string]any{"name": "billing", "enabled": true, "queues": none, "members": none, "subscriptions": none},
		consumer + "/series":       notFound,
		consumer + "/dead-letters": notFound,
	}), "en")
	p.visit("/topics/orders?tab=queues")
	p.reads("Size\n–", "Retention\n–", "this broker group runs an older release")
	p.visit("/groups/billing?tab=dead-letters")
	p.reads("can resend dead letters but not list them", "Resend all")
}

func TestTopicFormSaysWhatARetentionExpires(t *testing.T) {
	t.Parallel()
	const topic = "/v1/groups/g/topics/orders"
	p := open(t, fakeNode(t, map[string]any{
		topic:                     map[string]any{"name": "orders", "perm": 6, "write_queues": 4, "queues": []any{}, "readers": []any{}},
		topic + "/series":         errorStatus(http.StatusNotFound),
		"POST " + topic + "/loss": map[string]any{"unread": 15, "history": 5, "undo_ns": 3600e9},
	}), "en")
	p.visit("/topics/orders?tab=queues")
	p.press("Edit topic")
	p.set("Retention", "1m")
	p.reads("expires: 20, of which unread: 15", "Raising it again within 60 minutes")
}
