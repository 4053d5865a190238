package console

import (
	"strings"
	"testing"
)

// Each page shows what people open it for, in both languages, and takes nothing that users wrote for its own.
func TestPages(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	cluster.load(t)
	_, followers := cluster.nodes(t)
	for language, pages := range map[string]map[string][]string{
		"en": {
			calmOverview:                         {"Healthy", "Leader", "Messages in", "Largest lag", "billing", "Busiest topics", "busy"},
			"/topics":                            {"orders", "busy", "In (msg/s)"},
			"/topics/orders":                     {markup, turned, formula, "Size", "Retention", "Throughput"},
			"/topics/orders?tab=groups":          {"billing", "Lag"},
			"/topics/orders?tab=queues":          {"Newest message", "Max offset", "UTC"},
			"/groups":                            {"billing", "Dead letters"},
			"/groups/billing":                    {"No consumers", "orders", "Oldest unconsumed", "Lag in time"},
			"/groups/%25RETRY%25none":            {"this consumer group does not exist"},
			"/messages?topic=orders":             {markup, "first", bold},
			"/topics/%ff":                        {"%ff", "this topic does not exist"},
			"/messages/nonsense":                 {"no message with this id"},
			"/nodes":                             {"n0", "n1", "n2", "Disk usage", "Make leader"},
			"/nodes/n1":                          {"free of", "Commit index", "Registered", "Connections"},
			"/nodes/none":                        {"no node with this name"},
			"/events":                            {"the feature level was raised to", "started, release"},
			"/clients":                           {"GO", "127.0.0.1:", "shipping", "Producer group", "Plaintext"},
			"/topics/" + "%3Cb%3Ebold%3C%2Fb%3E": {"<b>bold</b>", "this topic does not exist"},
		},
		"zh-CN": {
			calmOverview:      {"运行正常", "TPS", "堆积最多", "billing", "最繁忙的主题"},
			"/topics/orders":  {"消费者组", markup, "保留策略"},
			"/groups/billing": {"无消费者", "重置位点"},
			"/nodes":          {"节点", "设为 Leader"},
			"/events":         {"升级到功能级别"},
		},
	} {
		t.Run(language, func(t *testing.T) {
			p := open(t, followers[0].Admin, language)
			for path, texts := range pages {
				p.visit(path)
				p.reads(texts...)
				p.holds(`document.title.endsWith("– raftmq")`) // it is set after the page is painted
			}
		})
	}
}

// Two clients of one group want different things: the overview warns, and the page of the group says who wants what,
// and who pulls which queue.
func TestContradictingClientsAreNamed(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	for _, tag := range []string{"paid", markup} {
		cluster.background(t, "topic", "consume", "orders", "--group", "mixed", "--tags", tag, "--timeout", "10m")
	}
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/")
	p.showsFinding("inconsistent_subscriptions", "The clients of mixed have different subscriptions")
	p.press("mixed")
	p.reads("The consumers in this group have inconsistent subscriptions.", "paid: ", markup+": ", "Give all consumers the same subscriptions", "Assigned to")
	p.holds(`[...document.querySelectorAll("td time")].length > 0`)
	if out, err := cluster.raftmq("group", "describe", "mixed"); err != nil || !strings.Contains(out, "conflicting subscriptions to topic orders") {
		t.Errorf("%v: %s", err, out)
	}

	// A consumer group with connected consumers is deleted only on request.
	p.press("Delete group")
	p.fill("Type the name to confirm", "mixed")
	p.press("Delete group")
	p.holds(`document.querySelector("dialog .notice.critical") !== null`)
	p.tick("Delete it although consumers are connected")
	p.reads("raftmq group delete --force mixed")
	p.confirm("Delete group")

	// The subscription of a stopped consumer group is shown, and can be deleted.
	cluster.must(t, "group", "create", "former")
	cluster.must(t, "group", "reset", "former", "--topic", "orders", "--to", "first")
	p.visit("/groups/former?tab=subscriptions")
	p.reads("Idle", "Last used", "0 in flight")
	p.press("Unsubscribe")
	p.reads("raftmq group unsubscribe --topic orders former")
	p.fill("Type the name to confirm", "orders")
	p.confirm("Unsubscribe")
	p.reads("Subscriptions appear when a consumer connects")
}

// The leader dies while its group is on the screen: the page says so by itself.
func TestTheLeaderDiesWhileThePageIsOpen(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	cluster.load(t)
	leader, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit(calmOverview)
	p.reads("Healthy")
	cluster.Kill(leader.ID)
	p.showsFinding("node_down", leader.ID+" is down. One more failure stops writes", "Start "+leader.ID)
	p.reads("Unreachable", "Leader")
	if shown := p.text(); strings.Contains(shown, "connection refused") {
		t.Errorf("the overview shows a socket error:\n%s", shown)
	}
	chinese := open(t, followers[0].Admin, "zh-CN")
	chinese.visit("/")
	chinese.showsFinding("node_down", leader.ID+" 已宕机")
	chinese.visit("/topics/none")
	chinese.reads("没有这个名称的主题")
	cluster.Leader() // restarted before that, the killed leader could win the election
	cluster.Start(leader.ID)
	p.reads("Healthy")
	p.press("Events")
	p.reads("took over from " + leader.ID + ", which crashed; no leader for")
}

// A person sends a message, finds it, sees why nobody has consumed it, and resets a consumer group's offsets.
func TestAMessageIsSentFoundAndExplained(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/topics/orders")
	p.press("Send message")
	p.fill("Body", `{"price":0.10}`)
	p.fill("Keys", "K-77")
	p.press("Send message")
	p.reads("Message sent: queue")
	cluster.nodes(t) // the search below is made once, on a follower
	p.closeDialog()
	p.fill("Key or message ID", "K-77")
	p.press("Search")
	p.reads("K-77", `{"price":0.10}`)
	p.clickOn(firstMessage)
	p.reads("Delivery status", "billing", "Not consumed", "No consumer is connected.", `"price": 0.10`)

	p.visit("/groups/billing")
	p.press("Reset offsets")
	p.press("Preview")
	p.reads("1 message would be redelivered.", "raftmq group reset --broker RaftNode00 --to first billing")
	p.press("Reset offsets")
	p.reads("The offsets were reset.", "1 message will be redelivered.")
}
