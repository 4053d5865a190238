package namesrv

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestEveryPlaceTellsTheAddressOfTheNetwork asks for all that has addresses of brokers in it, from several networks.
func TestEveryPlaceTellsTheAddressOfTheNetwork(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1, AdminAllow: []string{"0.0.0.0/0", "::/0"}}, func(b *bench) {
		l, f := b.client("l"), b.client("f")
		defer l.Close()
		defer f.Close()
		want(t, "leader", b.registerAs(l, "10.0.0.1:10911", 0, 5, registerBody(5, "T"), "raftmqTopics", "full",
			"raftmqViews", "192.168.0.0/16=office:1;192.168.7.0/24=lab:1;fd00::/8=[fd00::1]:1"), 0, "")
		want(t, "follower", b.registerAs(f, "10.0.0.2:10911", 1, 5, registerBody(5), "raftmqTopics", "full",
			"raftmqViews", "192.168.0.0/16=office:2;192.168.7.0/24=lab:1"), 0, "")
		for host, addrs := range map[string][]string{
			"172.16.0.9":  {"10.0.0.1:10911", "10.0.0.2:10911"},
			"192.168.1.1": {"office:1", "office:2"},
			"192.168.7.1": {"lab:1"}, // a balancer of that network
			"fd00::9":     {"[fd00::1]:1", "10.0.0.2:10911"},
		} {
			c := b.client(host)
			table := fmt.Sprintf(`"brokerAddrs":{"0":"%s"}`, strings.Join(addrs, `","1":"`))
			for code, fields := range map[int32][]string{
				protocol.CodeGetRouteInfoByTopic:  {"topic", "T"},
				protocol.CodeGetBrokerClusterInfo: nil,
				protocol.CodeGetBrokerMemberGroup: {"clusterName", "C", "brokerName", "g"},
			} {
				want(t, fmt.Sprint(host, " asks ", code), b.ask(c, code, nil, fields...), 0, table)
			}
			want(t, host+" asks for system topics", b.ask(c, protocol.CodeGetSystemTopicListFromNS, nil), 0, `"brokerAddr":"`+addrs[0]+`"`)
			c.Close()
		}
		for _, bad := range []string{"x", "192.168.0.0/16", "192.168.0.0/16=", "192.168.0.0/16=a", "192.168.0.0/16=a:1,b:1",
			"192.168.0.0/16=a:1;", strings.Repeat("10.0.0.0/8=a:1;", 300)} {
			want(t, bad, b.registerAs(f, "10.0.0.2:10911", 1, 5, registerBody(5), "raftmqTopics", "full", "raftmqViews", bad), 1, "view")
		}
	})
}

// TestMembersWithOneAddress: a group behind a balancer is one address while any member lives, whoever leads.
func TestMembersWithOneAddress(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1}, func(b *bench) {
		members := map[string]*remoting.Client{}
		register := func(node string, id, term int) {
			t.Helper()
			if members[node] == nil {
				members[node] = b.client(node)
			}
			want(t, fmt.Sprint(node, " as ", id), b.registerAs(members[node], "lb:1", id, term, registerBody(term, "T"),
				"raftmqTopics", "full", "raftmqNode", node), 0, "")
		}
		client := b.client("c")
		defer client.Close()
		routed := func(when string) {
			t.Helper()
			want(t, when, b.ask(client, 105, nil, "topic", "T"), 0, `"brokerAddrs":{"0":"lb:1"}`)
			want(t, when, b.ask(client, 106, nil), 0, `"brokerAddrs":{"0":"lb:1"}`)
		}
		register("n1", 0, 5)
		register("n2", 1, 5)
		register("n3", 2, 5)
		routed("all live")
		for i, node := range []string{"n1", "n2", "n3"} {
			beat := b.ask(members[node], 904, nil, "brokerName", "g", "brokerAddr", "lb:1", "clusterName", "C", "brokerId", fmt.Sprint(i), "raftmqNode", node)
			want(t, "heartbeat of "+node, beat, 0, "")
		}
		asked := b.ask(members["n2"], 322, []byte(`{"counter":7,"stateVersion":5,"timestamp":1700000000000}`), "brokerName",
			"g", "brokerAddr", "lb:1", "clusterName", "C", "brokerId", "1", "raftmqNode", "n2")
		if node, _ := asked.Ext.Get("raftmqNode"); node != "n2" {
			t.Errorf("322 answers node %q", node)
		}
		members["n1"].Close()
		settle()
		routed("the leader is dead")
		register("n3", 0, 6)
		routed("another leads")
		register("n2", 1, 6)
		members["n3"].Close()
		settle()
		routed("it is dead, too")
		members["n2"].Close()
		settle()
		want(t, "all are dead", b.ask(client, 105, nil, "topic", "T"), 17, "")
		want(t, "an address as node", b.registerAs(client, "lb:1", 0, 9, registerBody(9, "T"), "raftmqTopics", "full", "raftmqNode", "a:1"), 1, "node")
	})
}

// TestTheSmallestNetworkCounts, in whatever order they are told.
func TestTheSmallestNetworkCounts(t *testing.T) {
	entries := []string{"0.0.0.0/0=all:1", "10.0.0.0/8=eight:1", "10.1.0.0/16=sixteen:1", "10.1.1.1/32=one:1"}
	for range len(entries) {
		entries = append(entries[1:], entries[0])
		views, err := parseViews(strings.Join(entries, ";"))
		if err != nil {
			t.Fatal(err)
		}
		m := &member{addr: "own:1", views: views}
		var got []string
		for _, asker := range []string{"9.9.9.9", "10.2.2.2", "10.1.2.2", "10.1.1.1", "::1"} {
			got = append(got, m.toldTo(netip.MustParseAddr(asker)))
		}
		if want := []string{"all:1", "eight:1", "sixteen:1", "one:1", "own:1"}; !slices.Equal(got, want) {
			t.Errorf("%v: told %v", entries, got)
		}
	}
}
