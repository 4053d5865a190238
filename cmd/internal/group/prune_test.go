package group

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
)

func TestListAndPrune(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	for _, line := range []string{
		"topic create orders --queues 2", "topic produce orders -m m0", "topic produce orders -m m1", "group create unused",
		"mqadmin updateTopic -c DefaultCluster -t %DLQ%pod-1 -r 1 -w 1", "topic produce %DLQ%pod-1 -m dead",
	} {
		c.MustClient(strings.Fields(line)...)
	}
	for _, group := range []string{"pod-1", "pod-2", "pod-paused", "billing"} {
		c.MustClient("group", "create", group)
		c.MustClient("group", "reset", group, "--topic", "orders", "--to", "first")
	}
	c.MustClient("group", "pause", "pod-paused")
	cl, err := client.New(client.Options{NameServers: []string{c.Namesrv}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	listed, err := newCluster(cl).list(t.Context(), false)
	if err != nil || len(listed) != 5 {
		t.Fatalf("%+v, %v", listed, err)
	}
	for _, s := range listed {
		if alone, err := newCluster(cl).summarize(t.Context(), s.Group); err != nil || alone != s {
			t.Errorf("the list has %+v, and the consumer group alone %+v, %v", s, alone, err)
		}
	}
	late := pruner{idle: time.Nanosecond} // the consumer group was paused after it had been listed
	late.Timeout = time.Minute
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	if deleted, err := late.deleteAll(cmd, newCluster(cl), []idleGroup{{summary: summary{Group: "pod-paused"}}}); err != nil || len(deleted) > 0 {
		t.Errorf("deleted: %+v, %v", deleted, err)
	}

	for _, step := range []struct {
		line string
		want []string
	}{
		{"--idle 30d --yes", nil},
		{"--idle 1ms --dry-run", []string{"billing", "pod-1", "pod-2"}},
		{"--idle 1ms --prefix pod- --yes", []string{"pod-1", "pod-2"}},
		{"--idle 1ms --dry-run", []string{"billing"}},
	} {
		var found pruning
		if err := json.Unmarshal([]byte(c.MustClient(strings.Fields("group prune -o json "+step.line)...)), &found); err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, g := range found.Groups {
			names = append(names, g.Group)
		}
		if !slices.Equal(names, step.want) || slices.Contains(found.Unknown, "unused") == strings.Contains(step.line, "--prefix") {
			t.Errorf("%s: %+v", step.line, found)
		}
	}
	for _, line := range []string{"group prune", "group prune --idle 1ms"} { // without a time, and without an answer
		if r := c.Client(strings.Fields(line)...); r.Code != 2 {
			t.Errorf("%s: %+v", line, r)
		}
	}
	if list := c.MustClient("group", "list"); strings.Count(list, "\n") != 4 || !strings.Contains(list, "billing") {
		t.Errorf("these are left:\n%s", list)
	}
}

func TestPruneKeepsWhatAMigrationNeeds(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	c.MustClient("topic", "create", "orders")
	for _, group := range []string{"raftmq_migrate", "raftmq_migrate_billing", "billing", "forgotten"} {
		c.MustClient("group", "reset", group, "--topic", "orders", "--to", "first")
	}

	var found pruning
	err := json.Unmarshal([]byte(c.MustClient("group", "prune", "-o", "json", "--idle", "1ns", "--yes")), &found)
	if err != nil || len(found.Groups) != 1 || found.Groups[0].Group != "forgotten" || !slices.Equal(found.Migrating, []string{"billing"}) {
		t.Errorf("%+v, %v", found, err)
	}
	if said := c.MustClient("group", "prune", "--idle", "1ns", "--yes"); !strings.Contains(said, "--include-migrated") {
		t.Errorf("it does not say why billing stays: %s", said)
	}
	if said := c.MustClient("group", "prune", "--idle", "1ns", "--yes", "--include-migrated"); !strings.Contains(said, "3 consumer groups deleted") {
		t.Errorf("the groups of the migration stay: %s", said)
	}
}
