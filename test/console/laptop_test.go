package console

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// sees waits until there are elements that match selector, and no line of them is covered, cut off or scrolled away.
func (p *page) sees(selector string) {
	p.t.Helper()
	p.holds(`((all) => all.length > 0 && all.every((e) => [...e.getClientRects()].every((r) =>
		[r.left + 2, r.right - 2].every((x) => e.contains(document.elementFromPoint(x, r.top + r.height / 2)))
	)))([...document.querySelectorAll("` + selector + `")])`)
}

func TestTheConsoleFitsALaptop(t *testing.T) {
	t.Parallel()
	cluster := startNodes(t, 3)
	cluster.must(t, "topic", "create", "sales")
	note := strings.Repeat("deliver to the back door, ", 12)
	cluster.must(t, "topic", "produce", "sales", "-m", note+"invoice 1017, "+note, "--tag", "payment-confirmed-by-the-bank",
		"--key", "order-7f3c2a1e-5b9d-4c6f-8a2e-1d0b9c8e7f6a")
	p := open(t, cluster.Nodes()[0].Admin, "en")
	p.do(chromedp.EmulateViewport(1366, 768))

	p.visit("/messages?topic=sales&text=invoice+1017")
	p.reads("found 1.")
	p.gone("progress")
	p.holds(`(scrollTo(0, document.body.scrollHeight), true)`)
	p.screenshot("laptop-search")
	p.sees("mark")

	p.visit("/topics")
	p.press("Create topic")
	p.fill("Name", "refunds")
	p.screenshot("laptop-dialog")
	p.sees("dialog footer button")
	p.fill("Retention", "soon")
	p.press("Create topic")
	p.sees("dialog [role=alert]")
}
