package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestLiteTopicsOfTwoBrokerGroups(t *testing.T) {
	c := startCluster(t, "", "g", "h")
	n := c.nodes[0]
	for _, node := range c.nodes {
		c.eventually(node.name+" accepts lite topics", func() bool { return node.broker.Status().Level >= state.LevelTopicKinds })
		c.must(node, anonymous, "PUT", groupPath(node.group, "topics", "chat"), `{"queues":1,"type":"LITE","lite_expiration":"2h"}`)
		c.must(node, anonymous, "PUT", groupPath(node.group, "consumers", "gateways"), `{"lite_parent":"chat","lite_mode":"exclusive"}`)
	}
	wire := c.wireClient("", "client")
	send := func(group, liteTopic string) (sent client.SendResult) {
		t.Helper()
		c.eventually("the route has both broker groups", func() bool {
			route, err := wire.RefreshRoute(t.Context(), "chat")
			return err == nil && len(route.WriteQueues()) == 2
		})
		m := &client.Message{Topic: "chat", Body: []byte("x"), Properties: map[string]string{message.PropertyLiteTopic: liteTopic}}
		sent, err := wire.NewProducer(client.ProducerOptions{}).SendTo(t.Context(), client.Queue{Topic: "chat", Broker: group}, m)
		if err != nil {
			t.Fatal(err)
		}
		return sent
	}
	first, _, third := send("g", "a1"), send("g", "b"), send("g", "a1")
	send("h", "a1")
	send("h", "a2")
	subscribe := protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{{Action: protocol.LitePartialAdd,
		ClientID: "phone", Group: "gateways", Topic: "chat", LiteTopics: []string{"a1"}}}}
	if _, err := wire.Invoke(t.Context(), n.client.Addr().String(), protocol.CodeLiteSubscriptionCtl, nil, subscribe.Encode()); err != nil {
		t.Fatal(err)
	}
	shows := func(path string, texts ...string) {
		t.Helper()
		answer := c.must(n, anonymous, "GET", path, "")
		for _, text := range texts {
			if !strings.Contains(answer, text) {
				t.Errorf("%s lacks %s: %s", path, text, answer)
			}
		}
	}
	lists := func(query, want string) {
		t.Helper()
		var l lightadmin.Listing
		if err := json.Unmarshal([]byte(c.must(n, anonymous, "GET", "/v1/topics/chat/light-queues?"+query, "")), &l); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, q := range l.Queues {
			got = append(got, fmt.Sprintf("%s@%s:%d", q.LiteTopic, q.Broker, q.MaxOffset-q.MinOffset))
		}
		if l.Next != "" {
			got = append(got, "next:"+lightadmin.FormatName(l.Next))
		}
		for _, m := range l.Missing {
			got = append(got, "missing:"+m.Broker)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", query, got, want)
		}
	}
	escaped := func(liteTopic string) string { return url.QueryEscape(topicattr.LiteQueue("chat", liteTopic)) }

	lists("limit=2", "a1@g:2 a1@h:1 a2@h:1 next:chat/a2")
	lists("limit=2&after="+escaped("a2"), "b@g:1")
	lists("prefix=a&groups=h", "a1@h:1 a2@h:1")
	shows("/v1/topics/chat/light-queues/"+escaped("a1"), `"broker":"h"`, `"lag":2`, `"lag":1`, `{"group":"gateways","client":"phone"}`)
	shows("/v1/topics/chat/light-queues/"+escaped("b"), `"broker":"g"`)
	c.eventually("the lag is measured again", func() bool { return n.broker.Inspector().Consumer("gateways").Lag == 3 })
	shows("/v1/groups/g/topics/chat", `"light_queues":2`, `"lite.topic.expiration":"120"`, `{"group":"gateways","clients":0,"lag":3}`)
	shows("/v1/groups/g/consumers", `"lag":3,"retries":0,"dead_letters":0,"lite_parent":"chat","lite_mode":"exclusive"`)
	shows("/v1/groups/g/messages/"+third.OffsetID, `"fate":"unattended","clients":0,"before":1`)

	c.must(n, anonymous, "POST", "/v1/groups/g/consumers/gateways/reset", `{"to":"last"}`)
	shows("/v1/groups/g/messages/"+first.OffsetID, `"fate":"passed"`)
	c.eventually("the lag is gone", func() bool { return n.broker.Inspector().Consumer("gateways").Lag == 0 })

	for _, tt := range []struct {
		method, path, body string
		status             int
	}{
		{"GET", "/v1/topics/none/light-queues", "", http.StatusNotFound},
		{"GET", "/v1/topics/chat/light-queues/" + escaped("none"), "", http.StatusNotFound},
		{"GET", "/v1/topics/chat/light-queues?limit=0", "", http.StatusBadRequest},
		{"GET", "/v1/topics/chat/light-queues?groups=none", "", http.StatusBadRequest},
		{"PUT", "/v1/groups/g/topics/chat", `{"queues":1,"lite_expiration":"90s"}`, http.StatusBadRequest},
		{"PUT", "/v1/groups/g/consumers/plain", `{"lite_mode":"exclusive"}`, http.StatusBadRequest},
		{"POST", "/v1/groups/g/consumers/gateways/reset", `{"topic":"chat","to":"0"}`, http.StatusBadRequest},
	} {
		if status, answer := c.ask(n, anonymous, tt.method, tt.path, tt.body); status != tt.status {
			t.Errorf("%+v: %d %s", tt, status, answer)
		}
	}
	if answer := c.must(n, anonymous, "PUT", "/v1/groups/g/consumers/gateways", `{"lite_parent":""}`); strings.Contains(answer, "lite_") {
		t.Errorf("the consumer group is still bound: %s", answer)
	}

	c.nodes[1].stop()
	c.nodes[1].admin.Close()
	lists("", "a1@g:2 b@g:1 missing:h")
}
