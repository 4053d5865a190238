package console

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// calmOverview is the overview with thresholds that no test reaches, however long it runs: the backlog of billing is
// not a finding there.
const calmOverview = "/?idle=24h&behind=24h&growth=1000000000&disk_horizon=1s"

// finding returns the text of the findings of a rule on the page, and expands a collapsed list.
func (p *page) finding(rule string) string {
	p.t.Helper()
	return p.evaluate[string](fmt.Sprintf(`(() => {
		const expand = document.querySelector('.findings button[aria-expanded="false"]');
		if (expand) {
			window.wanted = () => expand; // see aim
			expand.click();
		}
		return [...document.querySelectorAll('[data-finding=%q]')].map(item => item.innerText).join("\n");
	})()`, rule))
}

// showsFinding waits until the page has a finding of a rule with all of some texts.
func (p *page) showsFinding(rule string, texts ...string) {
	p.t.Helper()
	harness.MustRetry(p.t, func() error { return p.hasFinding(rule, texts...) })
}

// hasFinding returns an error unless the page has a finding of a rule with all of some texts now.
func (p *page) hasFinding(rule string, texts ...string) error {
	p.t.Helper()
	shown := p.finding(rule)
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			return fmt.Errorf("no finding %s has %q:\n%s", rule, text, p.text())
		}
	}
	return nil
}

// A backlog without a consumer or of retries only, a consumer group that is behind or paused, new dead letters and an
// old backup are named with their remedies. A finding goes away with its cause.
func TestFindingsAboutConsumersAndBackups(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	cluster.must(t, "backup", "create", t.TempDir(), "--dir", cluster.Dir)
	cluster.deadLetters(t, "billing", "lost")
	for _, name := range []string{"retrying", "resting"} {
		cluster.must(t, "group", "create", name)
		cluster.mqadmin(t, "updateTopic", "-c", "DefaultCluster", "-t", "%RETRY%"+name, "-r", "1", "-w", "1", "-p", "6")
		cluster.must(t, "topic", "produce", "%RETRY%"+name, "-m", "again")
	}
	cluster.must(t, "group", "pause", "resting")
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/?idle=1s&backup_age=1s&dead_letter_window=1h")
	p.showsFinding("no_consumer", "billing has a backlog of 1 message and no consumer", "Start its consumers")
	p.showsFinding("retry_backlog", "retrying has 1 message due for a retry")
	p.showsFinding("consumer_paused", "resting is paused, and has a backlog of 1 message", "raftmq group resume resting")
	p.showsFinding("backup_old", "The last backup of RaftNode00", "raftmq backup create")
	p.showsFinding("dead_letters", "billing failed to process 1 message", "raftmq dlq resend billing")
	p.clickOn(`//li[@data-finding="dead_letters"]/a`)
	p.reads("Original topic", "body of lost")

	p.visit("/groups/billing?idle=24h&behind=1s")
	p.showsFinding("consumer_behind", "billing is", "behind, with a lag of 1 message", "raftmq group lag billing")
	p.press("Reset offsets")
	p.set("Reset to", "last")
	p.press("Preview")
	p.reads("1 message would be skipped.")
	p.press("Reset offsets")
	p.reads("1 message was skipped.")
	p.gone(`[data-finding="consumer_behind"]`)
}

// A consumer that does not keep up and a disk that fills are named. Both rules follow a trend, so the test feeds the
// trend until the page shows it.
func TestFindingsAboutTrends(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	// The consumer blocks once its output, which nobody reads, has filled the pipe.
	consumer := cluster.command("topic", "consume", "orders", "--group", "stuck", "--timeout", "30m")
	if _, err := consumer.StdoutPipe(); err != nil {
		t.Fatal(err)
	}
	harness.Start(t, consumer)
	cluster.background(t, "bench", "produce", "--topic", "orders", "--rate", "100", "--size", "4KiB", "--duration", "30m", "--no-progress")
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/?growth_window=15s&growth=1&disk_window=15s&disk_horizon=100000h")
	p.showsFinding("lag_growing", "stuck is falling behind", "Add consumers")
	shrink := shrinkFreeSpace(t, filepath.Dir(cluster.Dir))
	harness.MustRetry(t, func() error {
		shrink()
		return p.hasFinding("disk_filling", "will be full in", "Free disk space")
	})
}

// shrinkFreeSpace returns a function that leaves the file system of dir with less free space than its previous call
// did, whatever other processes have deleted. It does so with a file that takes up the space that they free, and gives
// it back when they write again.
func shrinkFreeSpace(t *testing.T, dir string) func() {
	t.Helper()
	const stepBytes = 64 << 10
	file, err := os.Create(filepath.Join(dir, "ballast"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	size, target := int64(0), int64(math.MaxInt64)
	return func() {
		var stat syscall.Statfs_t
		if err := syscall.Statfs(dir, &stat); err != nil {
			t.Fatal(err)
		}
		withoutFile := int64(stat.Bavail)*int64(stat.Bsize) + size
		target = min(target, withoutFile) - stepBytes
		wanted := withoutFile - target
		for step := make([]byte, stepBytes); size < wanted; size += stepBytes {
			if _, err := file.WriteAt(step, size); err != nil {
				t.Fatal(err)
			}
		}
		if err := file.Truncate(wanted); err != nil {
			t.Fatal(err)
		}
		size = wanted
	}
}

// The overview does not say "Healthy" while the node that serves it hangs, or while the health request fails.
func TestStaleHealthIsNotShownAsHealthy(t *testing.T) {
	t.Parallel()
	healthy := map[string]any{"status": "ok", "findings": []any{}}
	var frozen atomic.Bool
	p := open(t, freezableNode(t, map[string]any{"/v1/health": healthy}, &frozen), "en")
	p.visit("/")
	p.reads("Healthy")
	frozen.Store(true)
	p.reads("Status unknown", "This data may be out of date: Cannot reach the node")
	p.lacks("Healthy")

	p = open(t, fakeNode(t, map[string]any{"/v1/health": errorStatus(http.StatusBadGateway)}), "en")
	p.visit("/")
	p.reads("Status unknown", "HTTP 502")
	p.lacks("Healthy")
}

// A command in a finding can be pasted into a shell, whatever the name in it.
func TestCommandsInFindingsAreQuoted(t *testing.T) {
	t.Parallel()
	const name = "-a|b%c"
	finding := map[string]any{"id": "dead_letters", "severity": "warning", "params": map[string]string{"consumer": name},
		"summary": "s", "action": "Run raftmq dlq resend " + name + "."}
	p := open(t, fakeNode(t, map[string]any{"/v1/health": map[string]any{"status": "warning", "findings": []any{finding}}}), "en")
	p.visit("/")
	p.showsFinding("dead_letters", "Run raftmq dlq resend -- '-a|b%c'.")
}

// With two of three nodes down, the remaining node says that writes have stopped.
func TestFindingsWithoutAMajority(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	leader, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit(calmOverview)
	p.reads("Healthy")
	for _, id := range []string{followers[1].ID, leader.ID} {
		cluster.Kill(id)
	}
	p.showsFinding("no_leader", "RaftNode00 has no leader")
	p.showsFinding("node_down_no_quorum", leader.ID+" is down", followers[1].ID+" is down", "Writes have stopped.")
	p.reads("Critical")
}

// Every health rule is shown in English as the server words it, and in Chinese with the same parameters.
func TestEveryHealthRuleIsShownInBothLanguages(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile(filepath.Join("..", "..", "internal", "health", "rules.go"))
	if err != nil {
		t.Fatal(err)
	}
	rules := regexp.MustCompile(`= rule\("(\w+)", (\w+), "\w*",\s+"([^"]+)"`).FindAllStringSubmatch(string(source), -1)
	if declared := strings.Count(string(source), "= rule("); declared == 0 || len(rules) != declared {
		t.Fatalf("found %d of %d rules", len(rules), declared)
	}
	params := map[string]string{
		"group": "g", "node": markup, "leader": "n7", "consumer": bold, "address": "192.0.2.1:8082", "spare": "3", "voters": "4", "expected": "5",
		"hours": "27", "seconds": "61", "lag": "903", "growth": "250", "count": "12", "free_bytes": "77", "topic": "orders", "seconds_left": "59",
	}
	var findings []any
	for _, rule := range rules {
		findings = append(findings, map[string]any{"id": rule[1], "severity": strings.ToLower(rule[2]), "params": params,
			"summary": rule[3], "action": "remedy of " + rule[1]})
	}
	admin := fakeNode(t, map[string]any{"/v1/health": map[string]any{"status": "critical", "findings": findings, "omitted": map[string]int{"no_consumer": 1950}}})
	english, chinese := open(t, admin, "en"), open(t, admin, "zh-CN")
	english.visit("/")
	chinese.visit("/")
	english.reads("1,950 similar problems are not listed.")
	for _, rule := range rules {
		id, summary := rule[1], rule[3]
		english.showsFinding(id, summary, "remedy of "+id)
		values := []string{"。"}
		for _, name := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(summary, -1) {
			values = append(values, params[name[1]])
		}
		chinese.showsFinding(id, values...)
		if shown := chinese.finding(id); strings.Contains(shown, "remedy of") || strings.Contains(shown, "NaN") {
			t.Errorf("%s in Chinese: %s", id, shown)
		}
	}
}
