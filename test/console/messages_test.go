package console

import (
	"os/exec"
	"strings"
	"testing"

	cdp "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// Messages appear as they come, those that somebody looks for, in the form that is asked for.
func TestMessagesAreFollowed(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	produce := func(args ...string) {
		t.Helper()
		cluster.must(t, append([]string{"topic", "produce", "orders"}, args...)...)
	}
	p.visit("/topics/orders")
	p.clickOn(`//label[contains(., "Live tail")]/input`)
	p.fill("Contains text", "zebra")
	p.press("Search")
	p.reads("No messages match")
	produce("-m", "a horse")
	produce("-m", `{"animal":"ZEBRA"}`)
	p.reads(`{"animal":"ZEBRA"}`)
	if shown := p.text(); strings.Contains(shown, "a horse") {
		t.Errorf("what nobody looks for is shown:\n%s", shown)
	}
	p.set("Body format", "hex")
	p.reads("00000000  7b 22 61 6e 69 6d 61 6c")
	produce("-m", "tomorrow", "--key", "delayed", "--delay-level", "18")
	cluster.nodes(t)
	p.visit("/messages")
	p.reads("Next pending messages", "delayed", "Delivery time")
}

// A browser whose clock is hours behind says how long ago something was as any other.
func TestAgesDoNotNeedTheClockOfTheBrowser(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	for _, args := range [][]string{{"topic", "produce", "orders", "-m", "first"},
		{"topic", "consume", "orders", "--group", "patient", "--from", "first", "--count", "1"}} {
		cluster.must(t, args...)
	}
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.call(cdp.AddScriptToEvaluateOnNewDocument, cdp.AddScriptToEvaluateOnNewDocumentParams{
		Source: `const clock = Date.now; Date.now = () => clock() - 5 * 3600_000`,
	})
	p.visit("/groups/patient")
	p.reads("Oldest stored", " ago")
	if shown := p.text(); strings.Contains(shown, "in 5 hours") || strings.Contains(shown, "in 4 hours") {
		t.Errorf("the browser's clock counts:\n%s", shown)
	}
}

// The id that a producer prints finds its message, whose body is read as what it is.
func TestAMessageIsFoundByTheIDOfItsProducer(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	out, err := cluster.raftmq("topic", "produce", "orders", "-m", "\xb6\xa9\xb5\xa5") // 订单 in GBK
	_, id, found := strings.Cut(string(out), "msgId=")
	if err != nil || !found {
		t.Fatalf("%v: %s", err, out)
	}
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/messages")
	p.fill("Message ID", strings.TrimSpace(id))
	p.press("Find message")
	p.reads("Delivery status", "00000000  b6 a9 b5 a5")
	p.set("Body format", "gbk")
	p.reads("订单")
}

// What is copied from a page does in a shell what the page would have done, whatever the names and texts are.
func TestCopiedCommandsWork(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	cluster.must(t, "topic", "create", "--queues", "1", "--", "-minus")
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	first, second, key := `it's \n "quoted" $(touch x)`, `a line's end`, `say,"hi"`
	p.visit("/topics/-minus")
	p.press("Send message")
	p.fill("Body", first+"\n"+second)
	p.fill("Keys", key)
	p.rests() // the command is rendered after the last key
	command := p.do(chromedp.Text(chromedp.CSS(`dialog .command code`)))
	shell := exec.Command("bash", "-c", strings.Replace(command, "raftmq", cluster.program, 1))
	shell.Env = append(cluster.command().Env, "LC_ALL=C.UTF-8")
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
	cluster.nodes(t)
	p.visit("/topics/-minus")
	p.reads(first, second, key)
}
