package mqadmin

import (
	"maps"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestOptionsWithTwoLetters(t *testing.T) {
	c := find("electMaster")
	want := values{'a': "h:1", 'b': "1", 'N': "broker-a", 'c': "Main"}
	for _, line := range []string{"-a h:1 -b 1 -bn broker-a -c Main", "-bn=broker-a -b1 -a=h:1 -cMain"} {
		if got, err := c.parse(strings.Fields(line)); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v", line, got, err)
		}
	}
	if _, err := c.parse(strings.Fields("-a h:1 -b 1 -c Main")); err == nil || !strings.Contains(err.Error(), "-bn is missing") {
		t.Errorf("without -bn: %v", err)
	}
}

// Clients choose their ids; a file must stay in its folder.
func TestFilesOfClients(t *testing.T) {
	for id, want := range map[string]string{"10.0.0.1@42#7": "10.0.0.1@42#7", "../../etc/x": ".._.._etc_x", "..": "client", "": "client", "a\nb": "a_b"} {
		if got := fileName(id); got != want {
			t.Errorf("%q: %q, want %q", id, got, want)
		}
	}
}

func TestConsumersAreCompared(t *testing.T) {
	queue := protocol.MessageQueue{Topic: "T", BrokerName: "b"}
	of := func(expression string, queues ...protocol.MessageQueue) *protocol.ConsumerRunningInfo {
		info := &protocol.ConsumerRunningInfo{MQTable: map[protocol.MessageQueue]protocol.ProcessQueueInfo{},
			SubscriptionSet: []protocol.SubscriptionData{{Topic: "T", SubString: expression}}}
		for _, q := range queues {
			info.MQTable[q] = protocol.ProcessQueueInfo{CommitOffset: 7}
		}
		return info
	}
	for want, all := range map[string]map[string]*protocol.ConsumerRunningInfo{
		"Rebalance OK":           {"a": of("*", queue), "b": of("*")},
		"Rebalance Failed":       {"a": of("*", queue), "b": of("*", queue)},
		"Different subscription": {"a": of("*", queue), "b": of("x")},
	} {
		var out strings.Builder
		compareConsumers(&call{out: &out}, all)
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q, want %s", out.String(), want)
		}
	}
	if text := runningText(of("*", queue)); !strings.Contains(text, "SubExpression: *") || !strings.Contains(text, "commitOffset=7") {
		t.Error(text)
	}
}
