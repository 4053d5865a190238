package namesrv

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The NameServer has never seen the broker groups h and i, as after a restart while they are down.
func TestOneGroupBringsTheLayoutAndTheRetiredGroups(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1}, func(b *bench) {
		c := b.client("g")
		defer c.Close()
		register := func(term int, attribute string) int32 {
			body := bytes.Replace(registerBody(term, "T"), []byte(`"attributes":{}`), fmt.Appendf(nil, `"attributes":{%q:%q}`, topicattr.AttributeLayout, attribute), 1)
			return b.registerAs(c, "g:10911", 0, term, body, "raftmqTopics", "full", topicattr.RetiredField, "i").Code
		}
		if code := register(1, "7;g:4;h:2"); code != 0 {
			t.Fatalf("the registration is answered with %d", code)
		}
		route := b.ask(c, protocol.CodeGetRouteInfoByTopic, nil, "topic", "T", topicattr.LayoutVersionField, "true")
		want(t, "route", route, 0, `"orderTopicConf":"g:4;h:2"`)
		if version, _ := route.Ext.Get(topicattr.LayoutVersionField); version != "7" {
			t.Errorf("the route has version %q", version)
		}
		if retired, _ := b.ask(c, protocol.CodeGetBrokerClusterInfo, nil).Ext.Get(topicattr.RetiredField); retired != "C/i" {
			t.Errorf("the retired broker groups are %q", retired)
		}
		if register(2, "8;g;h:2") == 0 {
			t.Error("a malformed layout is accepted")
		}
	})
}

// The route of a fixed layout with one broker group has no orderTopicConf, unless producers would find other queues
// without it.
func TestNothingOverridesAFixedLayoutOfOneGroup(t *testing.T) {
	bubble(t, Options{ReadyAfter: -1, OrderTopicConf: true}, func(b *bench) {
		g, h := b.client("g"), b.client("h")
		defer g.Close()
		defer h.Close()
		body := bytes.Replace(registerBody(1, "T"), []byte(`"attributes":{}`), fmt.Appendf(nil, `"attributes":{%q:"7;g:4"}`, topicattr.AttributeLayout), 1)
		want(t, "registration", b.registerAs(g, "g:10911", 0, 1, body, "raftmqTopics", "full"), 0, "")
		want(t, "entry from before the resize", b.ask(g, protocol.CodePutKVConfig, nil, "namespace", "ORDER_TOPIC_CONFIG", "key", "T", "value", "g:8"), 0, "")
		if route := b.ask(g, protocol.CodeGetRouteInfoByTopic, nil, "topic", "T"); route.Code != 0 || strings.Contains(string(route.Body), "orderTopicConf") {
			t.Errorf("the route has code %d: %s", route.Code, route.Body)
		}

		other := b.ask(h, protocol.CodeRegisterBroker, registerBody(1, "T"),
			"brokerName", "h", "brokerAddr", "h:10911", "clusterName", "C", "haServerAddr", "ha:h:10911", "brokerId", "0", "raftmqTopics", "full")
		want(t, "a broker group that has created the topic on first use", other, 0, "")
		want(t, "route", b.ask(g, protocol.CodeGetRouteInfoByTopic, nil, "topic", "T"), 0, `"orderTopicConf":"g:4"`)
	})
}
