package health

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

// summaries returns the summaries of findings, and fails if a text has a placeholder without a parameter.
func summaries(t *testing.T, found []Finding) string {
	t.Helper()
	var all []string
	for _, f := range NewReport(found).Findings {
		if strings.ContainsAny(f.Summary+f.Action, "{}") {
			t.Errorf("%s lacks a parameter: %s %s", f.ID, f.Summary, f.Action)
		}
		all = append(all, f.Summary)
	}
	return strings.Join(all, " | ")
}

func healthyGroup(size int) Group {
	g := Group{Name: "g", Expected: size}
	for i := range size {
		node := fmt.Sprint("n", i)
		g.Members = append(g.Members, Member{Node: node, Serving: true, NameServers: map[string]string{"ns": "ok"},
			DiskTotal: 100 << 30, DiskFree: 50 << 30, DiskReserve: 1 << 30})
		g.Peers = append(g.Peers, Peer{Node: node, Voter: true, Admin: node + ":8082"})
	}
	g.Leader = &g.Members[0]
	return g
}

func TestUnregisteredLeaderListsEachNameServersError(t *testing.T) {
	g := healthyGroup(3)
	g.Leader.NameServers = map[string]string{"b:9876": "timeout", "a:9876": "connection refused"}
	if found := checkLeader(&g); len(found) != 1 || found[0].Detail != "a:9876: connection refused; b:9876: timeout" {
		t.Errorf("got %+v", found)
	}
}

func TestNodes(t *testing.T) {
	const refused = "dial tcp: connection refused"
	down := func(g *Group, at int) { g.Peers[at].Down, g.Peers[at].AdminErr = true, refused }
	for _, tt := range []struct {
		size   int
		change func(g *Group)
		want   string
	}{
		{3, func(*Group) {}, ""},
		{1, func(*Group) {}, ""},
		{3, func(g *Group) { down(g, 2) }, "n2 is down. One more failure stops writes to g."},
		{5, func(g *Group) { down(g, 2) }, "n2 is down. g can tolerate 1 more failure."},
		{5, func(g *Group) { down(g, 2); g.Peers[3].Stuck = time.Minute }, "n2 is down. One more failure stops writes to g. | n3 answers heartbeats but does not accept log entries of g."},
		{2, func(g *Group) { down(g, 1); g.Leader = nil }, "g has no leader, so it accepts no messages. | n1 is down, and g has lost its majority. Writes have stopped."},
		{3, func(g *Group) { g.Leader, g.LeaderHidden = nil, true }, ""},
		{3, func(g *Group) { g.Peers[1].AdminErr = refused }, "n1 takes part in g, but its admin port n1:8082 does not respond, so its status is unknown."},
		{3, func(g *Group) { g.Peers[1].Voter = false }, "g has no fault tolerance: only 2 of 3 members vote."},
		{3, func(g *Group) { g.Peers[1].Replaced = true }, "n1 runs with an empty data directory and is no longer a member of g."},
		{3, func(g *Group) { g.Peers[1].Refused = "why" }, "The other members of g refuse n1: it runs on an old copy of its data, or runs twice."},
		{3, func(g *Group) { g.Members[1].Serving = false }, "n1 is running but not serving clients of g yet."},
		{3, func(g *Group) { g.Members[1].Serving, g.Members[1].Drained = false, true }, ""},
		{3, func(g *Group) { g.Members[1].Separate = true }, "n1 leads a separate copy of g, apart from the one that n0 leads."},
		{3, func(g *Group) { g.Members[1].Damage = "why" }, "The log of n1 is corrupt. g continues with one replica fewer."},
		{3, func(g *Group) { g.Members[1].Stalled = 2 * time.Second }, "The disk of n1 is not responding."},
		{3, func(g *Group) { g.Members[1].DiskFree = 3 << 29 }, "The disk of n1 is nearly full, with 1.5 GiB free. Sends are refused below store.disk_reserve plus the room for freeing space."},
		{3, func(g *Group) { g.Members[1].DiskFree, g.Members[1].DiskFull = 0, "why" }, "The disk of n1 is full, so it refuses sends. Consumers can still read."},
		{3, func(g *Group) { g.Members[1] = Member{Node: "n1", Serving: true} }, ""}, // an older release reports no disk
		{3, func(g *Group) { g.Leader.NameServers["ns"] = refused }, "n0 leads g but is not registered at any NameServer, so clients cannot find it."},
		{3, func(g *Group) { g.Leader.NameServers["b"] = refused },
			"NameServer b does not know the leader of g. Clients that ask only this NameServer cannot find it."},
	} {
		g := healthyGroup(tt.size)
		tt.change(&g)
		if got := summaries(t, CheckNodes([]Group{g})); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestConsumers(t *testing.T) {
	nan := math.NaN()
	for _, tt := range []struct {
		facts   Consumer
		history []float64
		want    string
	}{
		{Consumer{}, nil, ""},
		{Consumer{Lag: 903, LagAge: 30 * time.Second}, nil, ""},
		{Consumer{Lag: 903, LagAge: 7 * time.Minute}, nil, "c has a backlog of 903 messages and no consumer. The oldest has waited 7 minutes."},
		{Consumer{Lag: 1234567, LagAge: 80 * time.Hour}, nil, "c has a backlog of 1,234,567 messages and no consumer. The oldest has waited 3 days."},
		{Consumer{Lag: 1, LagAge: time.Hour}, nil, "c has a backlog of 1 message and no consumer. The oldest has waited 1 hour."},
		{Consumer{Active: true, Lag: 5, LagAge: 16 * time.Minute}, nil, "c is 16 minutes behind, with a lag of 5 messages."},
		{Consumer{Active: true, Lag: 600}, []float64{100, 200, 300, nan, 500, 600},
			"c is falling behind: its lag grew by 300 messages in 6 minutes, to 600 messages."},
		{Consumer{Active: true, Lag: 600}, []float64{0, 0, 900, 800, 700, 600}, ""},     // a burst that is being worked off
		{Consumer{Active: true, Lag: 600}, []float64{0, 500, 0, 550, 0, 600}, ""},       // batches
		{Consumer{Active: true, Lag: 600}, []float64{nan, nan, 300, 400, 500, 600}, ""}, // too short a history
		{Consumer{Active: true, Lag: 600}, nil, ""},
		{Consumer{Retries: 2, RetryAge: 30 * time.Second}, nil, ""},
		{Consumer{Retries: 2, RetryAge: 7 * time.Minute}, nil, "c has 2 messages due for a retry. The oldest has waited 7 minutes."},
		{Consumer{Active: true, Retries: 2, RetryAge: 7 * time.Minute}, nil, ""},
		{Consumer{Active: true, Lag: 5, Retries: 1, RetryAge: time.Hour}, nil, "c has 1 message due for a retry. The oldest has waited 1 hour."},
		{Consumer{Paused: true}, nil, ""},
		{Consumer{Active: true, Full: true, Lag: 600}, []float64{100, 300, 600},
			"c is falling behind: its lag grew by 500 messages in 6 minutes, to 600 messages. | " +
				"Every gRPC push consumer of c holds as many messages as raftmq gives it, and the lag grows."},
		{Consumer{Active: true, Full: true, Lag: 600}, []float64{600, 600, 600}, ""},
		{Consumer{Paused: true, Lag: 5, LagAge: time.Hour, Retries: 1}, nil, "c is paused, and has a backlog of 6 messages. The oldest has waited 1 hour."},
		{Consumer{Paused: true, Active: true, Lag: 600, LagAge: time.Minute}, []float64{100, 300, 600},
			"c is paused, and has a backlog of 600 messages. The oldest has waited 1 minute."},
		{Consumer{NewDeadLetters: 1}, nil, "c failed to process 1 message in the last 10 minutes. See its dead letters."},
		{Consumer{Inconsistent: true}, nil, "The clients of c have different subscriptions, so messages can be skipped or stay unread."},
	} {
		limits := Defaults()
		tt.facts.Name, tt.facts.LagHistory = "c", func() []float64 { return tt.history }
		if got := summaries(t, limits.CheckConsumer(nil, "g", &tt.facts)); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
		tt.facts.Name = "raftmq-bench-7"
		if len(limits.CheckConsumer(nil, "g", &tt.facts)) > 0 {
			t.Errorf("a benchmark's consumer group has the finding %q", tt.want)
		}
	}
}

func TestDiskTrend(t *testing.T) {
	const gib = 1 << 30
	for _, tt := range []struct {
		perHour  float64
		measured int // minutes
		want     string
	}{
		{-3 * gib, 60, "will be full in 3 hours"}, {-30 * gib, 60, "will be full in 20 minutes"}, {-gib, 60, ""}, {0, 60, ""},
		{gib, 60, ""}, {-30 * gib, 20, ""}, {-30 * gib, 0, ""},
	} {
		d := Disk{Node: "n0", Free: 11 * gib, Reserve: gib, Step: time.Minute, History: slices.Repeat([]float64{math.NaN()}, 60)}
		for ago := range tt.measured {
			d.History[59-ago] = float64(d.Free) - tt.perHour*float64(ago)/60
		}
		limits := Defaults()
		if got := summaries(t, limits.CheckDiskTrend("g", d)); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%v bytes an hour for %d minutes: got %q, want %q", tt.perHour, tt.measured, got, tt.want)
		}
	}
}

func TestDiskForecastAndHolder(t *testing.T) {
	const gib, full = 1 << 30, "At the current rate, the disk of n0 will be full in "
	// growing has grown by perMinute in the last minutes, and was level before.
	growing := func(perMinute float64, minutes int) func(time.Duration) ([]float64, time.Duration) {
		return func(window time.Duration) (held []float64, step time.Duration) {
			for ago := int(window/time.Minute) - 1; ago >= 0; ago-- {
				held = append(held, 500*gib-perMinute*float64(min(ago, minutes)))
			}
			return held, time.Minute
		}
	}
	billing, level := Holder{"consumer_group", "billing", "orders"}, growing(0, 0)
	for _, c := range []struct {
		disk   Disk
		holder Holder
		want   string
	}{
		{Disk{Room: gib, Held: level}, billing, ""},
		{Disk{Room: 400 * gib, Held: growing(gib, 60)}, billing, ""},
		{Disk{Room: 200 * gib, Held: growing(gib, 60)}, Holder{Kind: "retention"}, full + "3 hours. Sends may then be refused."},
		{Disk{Room: 20.5 * gib, Held: growing(gib, 5), Deletes: true}, Holder{}, full + "20 minutes. Unread messages may then be deleted."},
		{Disk{Held: level, Deletes: true}, Holder{}, "The disk of n0 is at its limit"},
		{Disk{Room: 200 * gib, Held: growing(gib, 60)}, billing, "billing has not read messages of topic orders that hold the log of g."},
		{Disk{Held: level}, Holder{Kind: "topic", Topic: "audit"}, "topic audit, which no consumer group reads."},
		{Disk{Held: level}, Holder{Kind: "archive"}, "is kept for its upload to the second tier."},
		{Disk{}, billing, ""}, // an older release
	} {
		c.disk.Node, c.disk.Free, c.disk.Reserve = "n0", 10*gib, gib // the free space is level, as at store.disk_free_min
		limits := Defaults()
		if got := summaries(t, limits.CheckDisks("g", []Disk{c.disk}, c.holder)); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	old := []Finding{DiskFilling.Find("node", "n0", "group", "a", "hours", "3"), DiskFilling.Find("node", "n0", "group", "b", "hours", "2")}
	if got := summaries(t, Merge(old)); !strings.HasPrefix(got, full+"2 hours. The oldest") {
		t.Errorf("findings of an older release: %s", got)
	}
}

func TestBackup(t *testing.T) {
	now, limits := time.Unix(1e9, 0), Defaults()
	for last, want := range map[time.Time]string{{}: "", now.Add(-25 * time.Hour): "", now.Add(-30 * time.Hour): "The last backup of g was taken 30 hours ago."} {
		if got := summaries(t, limits.CheckBackup("g", last, now)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReportKeepsTheWorst(t *testing.T) {
	var found []Finding
	limits := Defaults()
	for lag := range int64(2000) {
		found = limits.CheckConsumer(found, "g", &Consumer{Name: fmt.Sprint("c", lag+1), Lag: lag + 1, LagAge: time.Hour})
	}
	newer := Report{Findings: []Finding{{ID: "of_a_newer_release", Severity: Warning, Summary: "its text"}}, Omitted: map[string]int{NoConsumer.ID: 5}}
	r := NewReport(append(found, GroupDown.Find("group", "h")), newer)
	if len(r.Findings) != PerRuleMax+2 || r.Status != Critical || r.Omitted[NoConsumer.ID] != 2005-PerRuleMax {
		t.Fatalf("%d findings, status %s, omitted %v", len(r.Findings), r.Status, r.Omitted)
	}
	if r.Findings[0].ID != GroupDown.ID || r.Findings[1].Params["consumer"] != "c2000" || r.Findings[PerRuleMax+1].Summary != "its text" {
		t.Errorf("wrong order: %+v", r.Findings)
	}
	if status := NewReport(nil).Status; status != OK {
		t.Errorf("the status without findings is %s", status)
	}
}

func TestMerge(t *testing.T) {
	limits := Defaults()
	var found []Finding
	for i, group := range []string{"b", "a"} {
		found = limits.CheckConsumer(found, group, &Consumer{Name: "c", Lag: 10, LagAge: time.Duration(3-i) * time.Minute})
		found = append(found, NoLeader.Find("group", group), NodeDown.Find("node", "n2", "group", group), NodeDown.Find("node", group+"1", "group", group))
	}
	want := "b has no leader, so it accepts no messages. | a has no leader, so it accepts no messages. | n2 is down. One more failure stops writes to a, b. | " +
		"b1 is down. One more failure stops writes to b. | a1 is down. One more failure stops writes to a. | c has a backlog of 20 messages and no consumer. The oldest has waited 3 minutes."
	for _, findings := range [][]Finding{found, NewReport(found).Findings} { // those of another node already have their texts
		if got := summaries(t, Merge(findings)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBacklogIsOneFindingAndNoFailure(t *testing.T) {
	limits := Defaults()
	found := limits.CheckConsumer(nil, "a", &Consumer{Name: "c", Active: true, Lag: 5, LagAge: time.Hour})
	found = limits.CheckConsumer(found, "b", &Consumer{Name: "c", Lag: 10, LagAge: 3 * time.Minute})
	found = limits.CheckConsumer(found, "d", &Consumer{Name: "c", Retries: 1, RetryAge: time.Hour})
	report := NewReport(Merge(found))
	if got := summaries(t, report.Findings); got != "c has a backlog of 15 messages and no consumer. The oldest has waited 3 minutes." {
		t.Errorf("got %q", got)
	}
	if report.Unhealthy || report.Findings[0].Params["group"] != "a, b, d" {
		t.Errorf("got %+v", report)
	}
}
