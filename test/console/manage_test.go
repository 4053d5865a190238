package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"github.com/raftmq/raftmq/test/harness"
)

// submitIsDisabled waits until the open dialog cannot be submitted.
func (p *page) submitIsDisabled() {
	p.t.Helper()
	p.holds(`document.querySelector('dialog button[type="submit"]').disabled`)
}

// Topics and consumer groups are created, edited and deleted. Creating one never overwrites another, and deleting one
// needs its name.
func TestTopicsAndConsumerGroupsAreManaged(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	_, followers := cluster.nodes(t)
	admin := followers[0].Admin
	p := open(t, admin, "en")

	p.visit("/topics")
	p.reads("orders")
	p.press("Create topic")
	p.fill("Name", "orders")
	p.reads("A topic with this name already exists.")
	p.submitIsDisabled()
	p.set("Name", "refunds")
	p.set("Queues", "2")
	p.confirm("Create topic")
	p.reads("2 queues", "This topic has no messages yet", "raftmq topic produce -m hello refunds")
	p.press("Edit topic")
	p.set("Permission", "4")
	p.confirm("Save changes")
	p.reads("Read only")
	p.press("Delete topic")
	p.fill("Type the name to confirm", "refund")
	p.submitIsDisabled()
	p.fill("Type the name to confirm", "s")
	p.confirm("Delete topic")
	p.reads("In (msg/s)", "orders")
	p.lacks("refunds")

	p.press("Consumer groups")
	p.reads("billing")
	p.press("Create consumer group")
	p.fill("Name", "billing")
	p.reads("A consumer group with this name already exists.")
	p.submitIsDisabled()
	cluster.must(t, "group", "create", "late") // the dialog's list of names does not have it
	cluster.nodes(t)
	p.set("Name", "late")
	p.press("Create consumer group")
	p.reads("late already exists in RaftNode00. Nothing was changed.")
	const name = "audit|%41"
	p.set("Name", name)
	p.set("Max retries", "3")
	p.reads("raftmq group create --max-retries 3 'audit|%41'")
	p.confirm("Create consumer group")
	p.reads("Up to 3 retries per message", "Idle")
	p.press("Edit group")
	p.set("Max retries", "1")
	p.tick("Deliver in order to gRPC consumers")
	cluster.must(t, "group", "pause", name) // saving must not undo it
	p.confirm("Save changes")
	p.reads("Up to 1 retry per message", "Ordered", "Paused", "This consumer group is paused.")
	p.press("Resume")
	p.reads("raftmq group resume 'audit|%41'")
	p.confirm("Resume")
	p.lacks("Paused")
	p.press("Pause")
	p.reads("raftmq group pause 'audit|%41'")
	p.confirm("Pause")
	p.reads("Paused", "Up to 1 retry per message")
	p.press("Delete group")
	p.fill("Type the name to confirm", name)
	p.confirm("Delete group")
	p.reads("Create consumer group", "billing")
	p.lacks(name)
}

// allowDownloads makes the window save its downloads, and returns their directory.
func (p *page) allowDownloads() string {
	p.t.Helper()
	dir := p.t.TempDir()
	window := p.call(target.GetTargetInfo, target.GetTargetInfoParams{}).TargetInfo
	_, err := chromedp.CallBrowser(p.ctx, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{
		Behavior:         cdpbrowser.SetDownloadBehaviorBehaviorAllow,
		BrowserContextID: window.BrowserContextID,
		DownloadPath:     dir,
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return dir
}

// downloaded waits until a file with some content exists, and returns the content.
func downloaded(t *testing.T, file string) (text string) {
	t.Helper()
	harness.MustRetry(t, func() error {
		content, err := os.ReadFile(file)
		if text = string(content); err == nil && text == "" {
			return fmt.Errorf("%s is empty", file)
		}
		return err
	})
	return text
}

// Dead letters are exported, all or the selected ones, and only the selected ones are resent.
func TestDeadLettersAreSelectedExportedAndResent(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	cluster.deadLetters(t, "billing", "apple", "banana", "cherry")
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	dir := p.allowDownloads()
	p.visit("/groups/billing")
	p.openTab("Dead letters")
	p.reads("Original topic", "Attempts", "body of apple", "3 in total")
	p.press("Export JSON Lines")
	if all := downloaded(t, filepath.Join(dir, "dead-letters-billing.jsonl")); strings.Count(all, "\n") != 3 {
		t.Errorf("the export of all dead letters:\n%s", all)
	}

	p.clickOn(`//tr[td[.="banana"]]//input`)
	p.reads("1 selected")
	p.clickOn(`//input[@type="search"]`)
	p.do(chromedp.KeyEvent("y")) // a search clears the selection, although every body matches this one
	p.reads("3 in total")
	for _, key := range []string{"apple", "cherry"} {
		p.clickOn(fmt.Sprintf(`//tr[td[.=%s]]//input`, literal(key)))
	}
	p.reads("2 selected")
	p.press("Export CSV")
	if some := downloaded(t, filepath.Join(dir, "dead-letters-billing.csv")); !strings.Contains(some, "apple") ||
		strings.Contains(some, "banana") || !strings.Contains(some, "cherry") {
		t.Errorf("the export of the selection:\n%s", some)
	}
	p.press("Resend selected")
	p.set("Destination", "topic")
	p.press("Preview")
	p.reads("2 dead letters would be resent.")
	p.press("Resend")
	p.reads("2 dead letters were resent.")
	cluster.nodes(t)
	p.visit("/topics/orders")
	p.reads("body of apple", "body of cherry")
	if shown := p.text(); strings.Contains(shown, "banana") {
		t.Errorf("a dead letter that was not selected was resent:\n%s", shown)
	}
}

// The keyboard alone leads to a topic, a consumer group, a message and a page.
func TestQuickJump(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	_, id, _ := strings.Cut(cluster.must(t, "topic", "produce", "orders", "-m", "found by its id"), "msgId=")
	id = strings.TrimSpace(id)
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/bench")
	p.reads("No report is open")
	for _, jump := range []struct{ typed, option, path, text string }{
		{"ORDE", "orders", "/topics/orders", "Retention"},
		{"billi", "billing", "/groups/billing", "Reset offsets"},
		{id, id, "/messages/" + id, "found by its id"},
		{"audit", "Audit log", "/changes", "Who changed what"},
	} {
		p.rests()
		p.shortcut("k", chromedp.ModifierCtrl)
		p.holds(`document.activeElement.role === "combobox"`)
		p.do(chromedp.KeyEvent(jump.typed))
		p.holds(fmt.Sprintf(`document.querySelector('[aria-selected="true"] .clip')?.textContent === %q`, jump.option))
		p.shortcut("Enter", 0)
		p.holds(fmt.Sprintf(`location.pathname === %q && !document.querySelector("dialog")`, jump.path))
		p.reads(jump.text)
	}
}
