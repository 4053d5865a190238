package console

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/raftmq/raftmq/test/harness"
)

// TestPictures makes the pictures of the README, which takes six minutes: PICTURES=$PWD/docs/pictures go test -C
// test/console -run TestPictures pngquant then shrinks them. If SCREENSHOTS names a directory, that gets every page in
// both languages and themes, and on a phone.
func TestPictures(t *testing.T) {
	dir := os.Getenv("PICTURES")
	if dir == "" {
		t.Skip("PICTURES names no directory")
	}
	cluster := startNodes(t, 3)
	consume := func(topic, group string) (stop func()) {
		return cluster.background(t, "topic", "consume", topic, "--group", group, "--from", "first", "--timeout", "30m")
	}
	for topic, rate := range map[string]float64{"orders": 120, "payments": 80, "shipments": 30} {
		cluster.must(t, "topic", "create", topic, "--queues", "2")
		cluster.traffic(t, topic, rate)
	}
	consume("orders", "billing")
	consume("payments", "ledger")
	consume("shipments", "labels")
	stop := consume("payments", "fraud-check")
	for n := range 3 {
		cluster.must(t, "backup", "create", t.TempDir(), "--group", fmt.Sprint("RaftNode0", n), "--dir", cluster.Dir)
	}
	nodes := cluster.Nodes()
	leader, admin := withRole(nodes, "leader")[0], nodes[0].Admin
	if leader.Admin == admin {
		admin = nodes[1].Admin
	}

	// The charts get a consumer that stops and catches up, and a fail-over.
	samples(t, admin, 16)
	stop()
	samples(t, admin, 30)
	consume("payments", "fraud-check")
	samples(t, admin, 42)
	cluster.Kill(leader.ID)
	cluster.Start(leader.ID)
	samples(t, admin, 54)
	samples(t, admin, 66)

	p := open(t, admin, "en")
	p.do(chromedp.EmulateViewport(1440, 808))
	p.visit("/")
	p.reads("Healthy", "fraud-check", "Throughput")
	p.picture(filepath.Join(dir, "console-overview.png"))
	p.preferTheme("dark")
	p.do(chromedp.EmulateViewport(1440, 860))
	p.visit("/groups/fraud-check")
	p.reads("Consumer offset", "Throughput")
	p.picture(filepath.Join(dir, "console-group.png"))
	if dir := os.Getenv("SCREENSHOTS"); dir != "" {
		screenshots(t, admin, dir)
	}
}

func screenshots(t *testing.T, admin, dir string) {
	t.Helper()
	pages := []string{
		"", "topics", "topics/orders", "groups", "groups/fraud-check", "messages", "messages?topic=orders", "clients", "nodes",
		"nodes/n0", "nameservers", "events", "configuration",
		"users", "changes", "bench",
	}
	for _, look := range []struct {
		language, theme string
		width           int64
	}{{"en", "light", 1440}, {"zh-CN", "dark", 1440}, {"en", "light", 390}, {"en", "dark", 1440}, {"zh-CN", "light", 1440}} {
		p := open(t, admin, look.language)
		p.preferTheme(look.theme)
		p.do(chromedp.EmulateViewport(look.width, 1100))
		for _, path := range pages {
			p.visit("/" + path)
			p.holds(`document.querySelector("h1") && !document.querySelector(".loading")`)
			name := strings.NewReplacer("/", "-", "?", "-", "=", "-").Replace(cmp.Or(path, "overview"))
			p.picture(filepath.Join(dir, fmt.Sprintf("%s-%s-%s-%d.png", name, look.language, look.theme, look.width)))
		}
	}
}

// traffic sends messages to a topic until the test ends, at a rate per second that swings around a mean.
func (g *group) traffic(t *testing.T, topic string, mean float64) {
	t.Helper()
	producer := g.command("topic", "produce", topic)
	lines, err := producer.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	harness.Start(t, producer)
	go func() {
		tick := time.NewTicker(time.Second / 10)
		defer tick.Stop()
		for i, id := 0.0, 0; ; i++ {
			<-tick.C
			for range int(mean / 10 * (1.1 + 0.3*math.Sin(i/(mean*3)))) {
				id++
				if _, err := fmt.Fprintf(lines, "{\"id\":%d}\n", id); err != nil {
					return // the producer was stopped
				}
			}
		}
	}()
}

// samples waits until a node's history has n samples.
func samples(t *testing.T, admin string, n int) {
	t.Helper()
	harness.MustRetry(t, func() error {
		var history struct{ Values map[string][]*float64 }
		read(t, admin, "/v1/groups/RaftNode00/series", &history)
		count := 0
		for _, value := range history.Values["in"] {
			if value != nil {
				count++
			}
		}
		if count < n {
			return fmt.Errorf("the history has %d of %d samples", count, n)
		}
		return nil
	})
}

func (p *page) picture(file string) {
	p.t.Helper()
	p.rests()
	png := p.do(chromedp.CaptureScreenshot())
	if err := os.WriteFile(file, png, 0o644); err != nil {
		p.t.Fatal(err)
	}
}

// preferTheme makes the browser prefer the theme "light" or "dark".
func (p *page) preferTheme(theme string) {
	p.t.Helper()
	p.call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}},
	})
}
