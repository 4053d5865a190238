package console

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// screenshot saves the page if SCREENSHOTS names a directory.
func (p *page) screenshot(name string) {
	p.t.Helper()
	if dir := os.Getenv("SCREENSHOTS"); dir != "" {
		p.picture(filepath.Join(dir, name+".png"))
	}
}

// failDelivery sends the message with a key back, as a consumer of billing does, once it is in a topic of RaftNode00.
func failDelivery(t *testing.T, admin, topic, key string) (id string) {
	t.Helper()
	c, err := client.New(client.Options{Timeout: harness.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	harness.MustRetry(t, func() error {
		if err := call(admin, http.MethodGet, "/v1/groups/RaftNode00/topics/"+topic, ""); err != nil {
			return err
		}
		var found []struct{ ID string }
		read(t, admin, "/v1/groups/RaftNode00/topics/"+topic+"/messages?key="+key, &found)
		if len(found) == 0 {
			return fmt.Errorf("%s is not in topic %s", key, topic)
		}
		id = found[0].ID
		host, at, _ := message.ParseOffsetID(id)
		back := &protocol.SendBackHeader{Offset: int64(at), Group: "billing", DelayLevel: 1, MaxReconsumeTimes: 1}
		_, err := c.Invoke(t.Context(), host.String(), protocol.CodeConsumerSendMsgBack, back, nil)
		return err
	})
	return id
}

// With three broker groups, the user handles dead letters and follows a message without choosing a broker group.
func TestDailyWorkCoversAllBrokerGroups(t *testing.T) {
	t.Parallel()
	cluster := startNodes(t, 3)
	admin := cluster.Nodes()[0].Admin
	cluster.must(t, "topic", "create", "orders", "--queues", "2")
	for _, group := range []string{"billing", "shipping"} {
		cluster.must(t, "group", "create", group)
		cluster.must(t, "group", "reset", group, "--topic", "orders", "--to", "first")
	}
	cluster.must(t, "topic", "create", "%DLQ%billing", "--queues", "1")
	for n := range 3 {
		cluster.must(t, "topic", "produce", "%DLQ%billing", "--broker", fmt.Sprint("RaftNode0", n), "-m", "lost", "--count", "8",
			"--key", fmt.Sprint("K", n), "--property", "RETRY_TOPIC=orders")
	}
	cluster.must(t, "topic", "produce", "orders", "--broker", "RaftNode00", "-m", `{"order":4711}`, "--key", "4711", "--tag", "paid", "--delay-level", "1")
	id := failDelivery(t, admin, "orders", "4711")
	failDelivery(t, admin, "%25RETRY%25billing", "4711")

	p := open(t, admin, "en")
	p.visit("/")
	for _, width := range []int64{1100, 1440} {
		p.do(chromedp.EmulateViewport(width, 900))
		p.holds(`(names => names.length === 9 && names.every(n => n.scrollWidth <= n.clientWidth))([...document.querySelectorAll(".hosts .row > :first-child")])`)
	}
	p.evaluate[chromedp.Void](`document.querySelector(".hosts").scrollIntoView()`)
	p.screenshot("overview")

	p.visit("/messages/" + id)
	p.reads("Sent by", "Scheduled for", "Stored in topic orders", "billing · Attempt 1 failed.", "billing · Moved to the dead-letter queue after 2 attempts.")
	p.screenshot("console-message")
	p.clickOn(`//tr[td[.="shipping"]]//button`)
	p.screenshot("redeliver")
	p.confirm("Redeliver")
	p.reads("shipping · Resent to this consumer group.")

	dir := p.allowDownloads()
	p.visit("/groups/billing?tab=dead-letters")
	p.reads("25 in total")
	p.press("Export CSV")
	if all := downloaded(t, filepath.Join(dir, "dead-letters-billing.csv")); strings.Count(all, "\n") != 26 || strings.Count(all, "offset,") != 1 {
		t.Errorf("the export of 25 dead letters:\n%s", all)
	}
	toggle := func() {
		p.clickOn(`//tr[td[.="K1"]]//input`)
		p.clickOn(`//tr[td[.="K2"]]//input`)
	}
	toggle()
	p.press("Resend selected")
	p.press("Preview")
	p.reads("2 dead letters would be resent.")
	p.closeDialog()
	toggle()
	p.press("Resend all")
	p.press("Preview")
	p.press("Resend")
	p.reads("25 dead letters were resent.")
	p.screenshot("resend-all")

	p.visit("/topics/orders")
	p.press("Send message")
	p.fill("Body", "new")
	p.press("Send message")
	p.reads("Show its timeline")
	p.closeDialog()
	p.press("Edit topic")
	p.set("Permission", "4")
	p.confirm("Save changes")
	p.visit("/changes")
	p.holds(`[...document.querySelectorAll("tbody tr")].some(row => row.innerText.includes("perm=4") && row.cells[2].innerText === "All")`)
	for _, text := range []string{"perm=4", "resent dead letters", "count=25", "redelivered a message", "sent a message"} {
		p.holds(fmt.Sprintf(`document.body.innerText.split(%q).length === 2`, text))
	}
	p.screenshot("audit-log")

	p = open(t, admin, "zh-CN")
	p.do(chromedp.EmulateViewport(390, 1500))
	p.visit("/messages/" + id)
	p.reads("消息轨迹", "第 1 次消费失败", "重新投递")
	p.screenshot("message-phone")
}
