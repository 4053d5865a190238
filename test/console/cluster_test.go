package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// With three broker groups on three nodes, figures, lists, findings and actions cover all of them, until the user
// chooses one.
func TestPagesCoverAllBrokerGroups(t *testing.T) {
	t.Parallel()
	cluster := startNodes(t, 3)
	admin := cluster.Nodes()[0].Admin
	change := func(method, path, body string) {
		t.Helper()
		harness.MustRetry(t, func() error { return call(admin, method, "/v1/groups/"+path, body) })
	}
	for n := range 3 {
		group := fmt.Sprint("RaftNode0", n)
		change(http.MethodPut, group+"/topics/orders", fmt.Sprintf(`{"queues":%d}`, n+1))
		change(http.MethodPut, group+"/consumers/billing", `{}`)
		change(http.MethodPost, group+"/consumers/billing/reset", `{"topic":"orders","to":"first"}`)
		for range n + 1 {
			cluster.must(t, "topic", "produce", "orders", "--broker", group, "-m", "stored in "+group)
		}
	}
	change(http.MethodPut, "RaftNode02/topics/only-here", `{"queues":1}`)
	change(http.MethodPut, "RaftNode01/topics/%25DLQ%25billing", `{"queues":1}`)
	change(http.MethodPost, "RaftNode01/topics/%25DLQ%25billing/messages", `{"body":"a dead letter"}`)

	p := open(t, admin, "en")
	p.visit("/?idle=1s")
	p.reads("3 nodes · 3 broker groups · 2 topics · 1 consumer group", "Total lag\n6", "Lag 6")
	p.showsFinding("no_consumer", "billing has a backlog of 6 messages")
	p.holds(`[...document.querySelectorAll(".hosts .node")].map(node => node.querySelectorAll(".role").length).join() === "3,3,3"`)
	p.visit("/?group=RaftNode01")
	p.reads("1 topic", "Total lag\n2")

	p.visit("/topics")
	p.reads("only-here")
	p.press("orders")
	p.reads("6 queues", "stored in RaftNode00", "stored in RaftNode02")
	p.press("Edit topic")
	p.set("Permission", "4")
	p.confirm("Save changes")
	p.reads("Read only", "6 queues")
	p.clickOn(firstMessage)
	p.reads("Broker group\nRaftNode02", "stored in RaftNode02")
	var messages []struct{ ID string }
	read(t, admin, "/v1/groups/RaftNode01/topics/orders/messages", &messages)
	p.visit("/messages/" + messages[0].ID)
	p.reads("stored in RaftNode01")

	p.visit("/groups/billing?tab=dead-letters")
	p.reads("Lag\n6", "1 in total", "a dead letter")
	p.press("Reset offsets")
	p.set("Reset to", "last")
	p.press("Preview")
	p.reads("6 messages would be skipped.")
	p.press("Reset offsets")
	p.reads("6 messages were skipped.", "Lag\n0")

	p.visit("/events")
	p.holds(`["All", "RaftNode00", "RaftNode01", "RaftNode02"].every(name => [...document.querySelectorAll("td")].some(cell => cell.innerText === name))`)
	p.visit("/nodes/n1")
	p.holds(`document.querySelectorAll("tbody tr").length === 3`)
	cluster.Kill("n1")
	p.showsFinding("node_down", "n1 is down. One more failure stops writes to RaftNode00, RaftNode01, RaftNode02.")
}
