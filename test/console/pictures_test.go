package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestPictures makes the pictures of the README: PICTURES=$PWD/docs/pictures go test -C test/console -run TestPictures
func TestPictures(t *testing.T) {
	dir := os.Getenv("PICTURES")
	if dir == "" {
		t.Skip("PICTURES names no directory")
	}
	cluster := startGroup(t)
	for _, topic := range []string{"payments", "shipments", "invoices"} {
		cluster.must(t, "topic", "create", topic, "--queues", "4")
	}
	for i := range 12 {
		cluster.must(t, "topic", "produce", "shipments", "--tag", "express", "--key", fmt.Sprint("S-", 1040+i), "-m", fmt.Sprintf(`{"shipment":%d,"to":"Hamburg","weight":2.50}`, 1040+i))
	}
	cluster.must(t, "topic", "consume", "shipments", "--group", "labels", "--from", "first", "--count", "5")
	cluster.must(t, "topic", "consume", "shipments", "--group", "customs", "--from", "first", "--count", "12")
	cluster.background(t, "topic", "consume", "payments", "--group", "ledger", "--timeout", "10m")
	cluster.background(t, "topic", "consume", "payments", "--group", "fraud-check", "--timeout", "10m")
	cluster.background(t, "bench", "produce", "--topic", "payments", "--rate", "150", "--duration", "10m", "--no-progress")
	leader, followers := cluster.nodes(t)
	cluster.must(t, "dev", "kill", leader.ID, "--dir", cluster.dir)
	p := open(t, followers[0].Admin, "en")
	p.visit("/")
	p.reads("took over from")
	cluster.must(t, "dev", "start", leader.ID, "--dir", cluster.dir)
	p.reads("Everything is in order.", "labels", "started again")
	p.holds(`[...document.querySelectorAll("td.number")].some(cell => Number(cell.textContent) > 100)`)
	p.picture(filepath.Join(dir, "console-overview.png"))
	p.visit("/topics/shipments")
	p.reads("S-1051")
	p.clickOn(firstMessage)
	p.reads("What became of it", "customs", "labels")
	p.picture(filepath.Join(dir, "console-message.png"))
}

func (p *page) picture(file string) {
	p.t.Helper()
	var png []byte
	p.do(chromedp.CaptureScreenshot(&png))
	if err := os.WriteFile(file, png, 0o644); err != nil {
		p.t.Fatal(err)
	}
}
