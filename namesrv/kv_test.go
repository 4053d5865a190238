package namesrv

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/remoting"
)

func (b *bench) registerKVLeader(c *remoting.Client, addr string, term int) {
	b.t.Helper()
	want(b.t, "registration", b.registerAs(c, addr, 0, term, registerBody(term, "T"), "raftmqTopics", "full", "raftmqKVGroup", "g"), 0, "")
}

func (b *bench) sendKV(c *remoting.Client, addr string, entries namesrvkv.Table) *remoting.Command {
	b.t.Helper()
	return b.ask(c, 32145, entries.Encode(), "brokerName", "g", "brokerAddr", addr, "clusterName", "C", "brokerId", "0", "raftmqKVVersion", "1")
}

func TestOnlyTheRegisteredLeaderSendsKVEntries(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1, OrderTopicConf: true}, func(b *bench) {
		old, leader, c := b.client("old"), b.client("new"), b.client("c")
		defer old.Close()
		defer leader.Close()
		defer c.Close()
		b.registerKVLeader(old, "old:10911", 1)
		want(t, "route before the entries", b.ask(c, 105, nil, "topic", "T"), 1, "not ready")
		want(t, "list before the entries", b.ask(c, 219, nil, "namespace", "N"), 1, "not ready")
		b.registerKVLeader(leader, "new:10911", 2)
		want(t, "the leader", b.sendKV(leader, "new:10911", namesrvkv.Table{"N": {"k": "new"}, orderTopicNamespace: {"T": "g:4"}}), 0, "")
		want(t, "a deposed leader", b.sendKV(old, "old:10911", namesrvkv.Table{"N": {"k": "old"}}), 1, "not registered")
		want(t, "a client", b.sendKV(c, "new:10911", namesrvkv.Table{"N": {"k": "forged"}}), 1, "not registered")
		want(t, "list", b.ask(c, 219, nil, "namespace", "N"), 0, `{"table":{"k":"new"}}`)
		want(t, "route", b.ask(c, 105, nil, "topic", "T"), 0, `"orderTopicConf":"g:4"`)
	})
}

func TestKVEntriesStayInMemoryWithOtherBrokers(t *testing.T) {
	bubble(t, Options{}, func(b *bench) {
		broker, c := b.client("broker"), b.client("c")
		defer broker.Close()
		defer c.Close()
		want(t, "put without a broker", b.ask(c, 100, nil, "namespace", "N", "key", "k", "value", "v"), 0, "")
		want(t, "list without a broker", b.ask(c, 219, nil, "namespace", "N"), 0, `{"table":{"k":"v"}}`)
		<-time.After(time.Minute)
		want(t, "another key without a broker", b.ask(c, 101, nil, "namespace", "N", "key", "other"), 1, "not ready")
		want(t, "registration", b.registerAs(broker, "broker:10911", 0, 0, registerBody(0, "T", "U")), 0, "")
		want(t, "another key", b.ask(c, 101, nil, "namespace", "N", "key", "other"), 22, "No config item")
		want(t, "put", b.ask(c, 100, nil, "namespace", "N", "key", "k", "value", "w"), 0, "")
		want(t, "list", b.ask(c, 219, nil, "namespace", "N"), 0, `{"table":{"k":"w"}}`)
	})
}
