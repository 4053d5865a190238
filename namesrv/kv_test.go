package namesrv

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/remoting"
)

func (b *bench) registerKVLeader(c *remoting.Client, addr string, term int) *remoting.Command {
	b.t.Helper()
	resp := b.registerAs(c, addr, 0, term, registerBody(term, "T"), "raftmqTopics", "full", "raftmqKVGroup", "g")
	want(b.t, "registration", resp, 0, "")
	return resp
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

// While the nodes are restarted with another catalog group, the members of one broker group name different ones.
func TestAFollowerDoesNotOverruleItsLeaderAboutKVEntries(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1}, func(b *bench) {
		leader, follower, c := b.client("l"), b.client("f"), b.client("c")
		defer leader.Close()
		defer follower.Close()
		defer c.Close()
		b.registerKVLeader(leader, "l:10911", 1)
		want(t, "the entries", b.sendKV(leader, "l:10911", namesrvkv.Table{"N": {"k": "v"}}), 0, "")
		for _, named := range []string{"former", "g"} {
			want(t, "the follower", b.registerAs(follower, "f:10911", 1, 1, registerBody(1), "raftmqKVGroup", named), 0, "")
			want(t, "list after the follower has named "+named, b.ask(c, 219, nil, "namespace", "N"), 0, `{"table":{"k":"v"}}`)
		}
	})
}

func TestARegistrationTellsWhetherKVEntriesCameOverItsConnection(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1}, func(b *bench) {
		first, second := b.client("l"), b.client("l")
		defer first.Close()
		defer second.Close()
		hasEntries := func(c *remoting.Client) bool {
			_, has := b.registerKVLeader(c, "l:10911", 1).Ext.Get(namesrvkv.VersionField)
			return has
		}
		if hasEntries(first) {
			t.Error("it has entries before any were sent")
		}
		want(t, "the entries", b.sendKV(first, "l:10911", namesrvkv.Table{}), 0, "")
		if !hasEntries(first) {
			t.Error("it has no entries after they were sent")
		}
		if hasEntries(second) {
			t.Error("it has entries from a new connection")
		}
	})
}

func TestKVEntriesAreNotCalledUnknownOnceTheBrokersAreForgotten(t *testing.T) {
	bubble(t, Options{ScanInterval: time.Hour}, func(b *bench) {
		leader, c := b.client("l"), b.client("c")
		defer c.Close()
		b.registerKVLeader(leader, "l:10911", 1)
		want(t, "the entries", b.sendKV(leader, "l:10911", namesrvkv.Table{"N": {"k": "v"}}), 0, "")
		leader.Close()
		<-time.After(forgetAfter + 3*time.Hour)
		want(t, "get", b.ask(c, 101, nil, "namespace", "N", "key", "k"), 1, "not ready")
	})
}
