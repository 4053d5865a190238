package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// walk is what a person does for a task, from the first page on, and how long the pages take for it: the person needs
// no time.
type walk struct {
	*page
	clicks, fields int
	took           time.Duration
}

func (w *walk) click(label string) {
	w.t.Helper()
	w.clicks++
	w.timed(func() { w.press(label) })
}

func (w *walk) tab(label string) {
	w.t.Helper()
	w.clicks++
	w.timed(func() { w.openTab(label) })
}

func (w *walk) write(label, text string) {
	w.t.Helper()
	w.fields++
	w.timed(func() { w.set(label, text) })
}

func (w *walk) choose(label, value string) {
	w.t.Helper()
	w.clicks++
	w.timed(func() { w.set(label, value) })
}

// finds waits for what the person looks for.
func (w *walk) finds(texts ...string) { w.t.Helper(); w.timed(func() { w.reads(texts...) }) }

// timed does something, and waits until the page is complete.
func (w *walk) timed(what func()) {
	w.t.Helper()
	began := time.Now()
	what()
	w.rests()
	w.took += time.Since(began)
}

// set gives a field or a choice another value, as a person leaves it.
func (p *page) set(label, value string) {
	p.t.Helper()
	p.holds(fmt.Sprintf(`(() => {
		const field = [...document.querySelectorAll("label.field")].findLast(l => l.firstElementChild.textContent === %[1]q)?.querySelector("input, select, textarea");
		if (!field || field.options && ![...field.options].some(option => option.value === %[2]q)) return false; // options may arrive later
		Object.getOwnPropertyDescriptor(Object.getPrototypeOf(field), "value").set.call(field, %[2]q);
		for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }));
		return true;
	})()`, label, value))
}

// The ten things that operators do most are walked through. Each must take the listed clicks and fields; -v also
// prints the seconds.
func TestTasks(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("canary-of-auditor"), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster.must(t, "topic", "create", "parcels", "--queues", "4")
	cluster.must(t, "topic", "produce", "parcels", "-m", "in a parcel", "--key", "P-1", "--count", "5")
	cluster.must(t, "topic", "consume", "parcels", "--group", "carriers", "--from", "first", "--count", "1")
	cluster.deadLetterTopic(t, "carriers")
	cluster.must(t, "topic", "produce", "%DLQ%carriers", "-m", "lost parcel", "--key", "P-0", "--property", "RETRY_TOPIC=parcels")
	cluster.must(t, "user", "create", "auditor", "--password-file", secret)
	cluster.must(t, "acl", "allow", "auditor", "sub", "Topic:parcels")
	cluster.must(t, "backup", "create", t.TempDir(), "--dir", cluster.Dir)
	leader, followers := cluster.nodes(t)
	cluster.Kill(leader.ID)
	cluster.Leader() // restarted before that, the killed leader could win the election
	cluster.Start(leader.ID)
	cluster.nodes(t)
	serving := followers[0] // of the pages
	p := open(t, serving.Admin, "en")
	for _, task := range []struct {
		name           string
		clicks, fields int
		do             func(w *walk)
	}{
		{"Find a lost message", 4, 1, func(w *walk) {
			w.click("Topics")
			w.click("parcels")
			w.write("Key or message ID", "P-1")
			w.click("Search")
			w.finds("P-1")
			w.clicks++
			w.timed(func() { w.clickOn(firstMessage) })
			w.finds("Delivery status", "carriers")
		}},
		{"Since when does a consumer group lag?", 1, 0, func(w *walk) {
			w.click("carriers")
			w.finds("Oldest stored", "Lag in messages", "No consumers")
		}},
		{"Replay an hour", 5, 1, func(w *walk) {
			w.click("carriers")
			w.click("Reset offsets")
			w.choose("Reset to", "time")
			w.write("Time", time.Now().Add(-time.Hour).Format("2006-01-02T15:04:05")) // by the clock on the wall, as in the browser
			w.click("Preview")
			w.finds("would be redelivered")
			w.click("Reset offsets")
			w.finds("The offsets were reset.")
		}},
		{"Resend dead letters", 5, 0, func(w *walk) {
			w.click("carriers")
			w.tab("Dead letters")
			w.click("Resend all")
			w.click("Preview")
			w.finds("lost parcel", "raftmq dlq resend --to group carriers")
			w.click("Resend")
			w.finds("1 dead letter was resent.")
		}},
		{"Add queues", 4, 1, func(w *walk) {
			w.click("Topics")
			w.click("parcels")
			w.click("Edit topic")
			w.write("Queues", "6")
			w.click("Save changes")
			w.finds("6 queues")
		}},
		{"Replace a node", 1, 0, func(w *walk) {
			_, followers := cluster.nodes(t)
			lost := followers[len(followers)-1]
			if lost.ID == serving.ID {
				lost = followers[0]
			}
			cluster.Kill(lost.ID)
			if err := os.RemoveAll(filepath.Join(cluster.Dir, lost.ID)); err != nil {
				t.Fatal(err)
			}
			cluster.Start(lost.ID)
			w.click("Nodes") // to watch: the cluster replaces the member by itself
			w.timed(func() {
				w.holds(`document.querySelectorAll(".role").length >= 3 && [...document.querySelectorAll(".role")].every(r => /Leader|Follower/.test(r.textContent))`)
			})
		}},
		{"Who sends to a topic?", 2, 0, func(w *walk) {
			w.click("Topics")
			w.click("parcels")
			w.finds("Producer", "127.0.0.1:")
		}},
		{"Why was there an election?", 1, 0, func(w *walk) {
			w.click("Events")
			w.finds("took over from " + leader.ID + ", which crashed")
		}},
		{"Is the backup fresh?", 0, 0, func(w *walk) { w.finds("Last backup") }},
		{"Who may read this topic?", 3, 0, func(w *walk) {
			w.click("Topics")
			w.click("parcels")
			w.tab("Access")
			w.finds("auditor", "Allow Sub · Topic:parcels")
		}},
	} {
		t.Run(task.name, func(t *testing.T) {
			p.t = t
			p.visit("/")
			w := &walk{page: p}
			w.timed(func() {})
			w.took = 0
			task.do(w)
			if w.clicks != task.clicks || w.fields != task.fields {
				t.Errorf("took %d clicks and %d fields, want %d and %d", w.clicks, w.fields, task.clicks, task.fields)
			}
			t.Logf("%.2f s", w.took.Seconds())
		})
	}
}
