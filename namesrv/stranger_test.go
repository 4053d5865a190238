package namesrv

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// attempt is a well-formed request about the broker, topic and KV entry that guarded sets up.
type attempt struct {
	fields  protocol.Fields
	body    []byte
	changes bool // what clients see, if it is served
}

func pairs(texts ...string) (fields protocol.Fields) {
	for i := 0; i < len(texts); i += 2 {
		fields = append(fields, protocol.Field{Key: texts[i], Value: texts[i+1]})
	}
	return fields
}

// attempts needs a row for every request that the NameServer serves.
var attempts = map[int32]attempt{
	protocol.CodeRegisterBroker:       {memberFields("other:1", "0"), registerBody(99, "T"), true},
	protocol.CodeUnregisterBroker:     {memberFields("h:1", "0"), nil, true},
	protocol.CodeBrokerHeartbeat:      {fields: memberFields("h:1", "0")},
	protocol.CodeQueryDataVersion:     {fields: memberFields("h:1", "0"), body: []byte(`{"counter":7,"stateVersion":5,"timestamp":1700000000000}`)},
	protocol.CodePutKVConfig:          {pairs("namespace", "N", "key", "k", "value", "other"), nil, true},
	protocol.CodeDeleteKVConfig:       {pairs("namespace", "N", "key", "k"), nil, true},
	protocol.CodeDeleteTopicInNamesrv: {pairs("topic", "T"), nil, true},
	protocol.CodeRegisterTopicInNamesrv: {pairs("topic", "U"),
		[]byte(`{"queueDatas":[{"brokerName":"g","perm":6,"readQueueNums":1,"writeQueueNums":1}]}`), true},
	protocol.CodeWipeWritePermOfBroker:         {pairs("brokerName", "g"), nil, true},
	protocol.CodeAddWritePermOfBroker:          {pairs("brokerName", "g"), nil, true},
	protocol.CodeUpdateNamesrvConfig:           {body: []byte("orderMessageEnable=true")},
	protocol.CodeGetNamesrvConfig:              {},
	protocol.CodeGetKVConfig:                   {fields: pairs("namespace", "N", "key", "k")},
	protocol.CodeGetKVListByNamespace:          {fields: pairs("namespace", "N")},
	protocol.CodeGetRouteInfoByTopic:           {fields: pairs("topic", "T")},
	protocol.CodeGetBrokerClusterInfo:          {},
	protocol.CodeGetBrokerMemberGroup:          {fields: pairs("clusterName", "C", "brokerName", "g")},
	protocol.CodeGetAllTopicListFromNameServer: {},
	protocol.CodeGetTopicsByCluster:            {fields: pairs("cluster", "C")},
	protocol.CodeGetSystemTopicListFromNS:      {},
	protocol.CodeGetUnitTopicList:              {},
	protocol.CodeGetHasUnitSubTopicList:        {},
	protocol.CodeGetHasUnitSubUnUnitTopicList:  {},
}

// guarded is a NameServer with a secret on a simulated network whose hosts have IP addresses, so that it can tell them
// apart.
type guarded struct {
	t                       *testing.T
	broker, admin, stranger *remoting.Client
	sequence                uint64
}

const guardedHost = "192.0.2.1"

func withGuarded(t *testing.T, test func(*guarded)) {
	synctest.Test(t, func(t *testing.T) {
		network := netsim.New()
		ln, err := network.Host(guardedHost).Listen(net.JoinHostPort(guardedHost, "9876"))
		if err != nil {
			t.Fatal(err)
		}
		s, err := New(Options{Listener: ln, Secret: []byte(routeSecret), AdminAllow: []string{"192.0.2.3"}, ReadyAfter: -1})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { s.Run(ctx) })
		defer running.Wait()
		defer stop()
		g := &guarded{t: t}
		for host, c := range map[string]**remoting.Client{"192.0.2.2": &g.broker, "192.0.2.3": &g.admin, "192.0.2.4": &g.stranger} {
			*c = remoting.NewClient(remoting.ClientOptions{Dial: network.Host(host).Dial})
			defer (*c).Close()
		}
		g.send(g.broker, routeSecret, protocol.CodeRegisterBroker, attempt{fields: memberFields("h:1", "0"), body: registerBody(5, "T")})
		g.send(g.admin, "", protocol.CodePutKVConfig, attempt{fields: pairs("namespace", "N", "key", "k", "value", "v")})
		test(g)
	})
}

// send signs the request if secret is not empty.
func (g *guarded) send(c *remoting.Client, secret string, code int32, a attempt) *remoting.Command {
	g.t.Helper()
	if secret != "" {
		g.sequence++
		a.fields = protocol.SignRegistration(protocol.RegistrationKey([]byte(secret)), code, a.fields, a.body, g.sequence)
	}
	ctx, cancel := context.WithTimeout(g.t.Context(), 3*time.Second)
	defer cancel()
	resp, err := c.Invoke(ctx, net.JoinHostPort(guardedHost, "9876"), &remoting.Command{Code: code, Ext: a.fields, Body: a.body})
	if err != nil {
		g.t.Fatalf("code %d: %v", code, err)
	}
	return resp
}

// visible is what clients are told about routes and KV entries.
func (g *guarded) visible() (all string) {
	for _, code := range []int32{protocol.CodeGetRouteInfoByTopic, protocol.CodeGetBrokerClusterInfo,
		protocol.CodeGetAllTopicListFromNameServer, protocol.CodeGetKVListByNamespace} {
		all += fmt.Sprintf("%s\n", g.send(g.admin, "", code, attempts[code]).Body)
	}
	return all
}

// TestStrangerChangesNothing sends every request of the table from another machine, unsigned and with a wrong secret
// (invariant 7). The same request from an allowed sender then shows that it would have had an effect.
func TestStrangerChangesNothing(t *testing.T) {
	for _, info := range Requests() {
		t.Run(info.Name, func(t *testing.T) {
			a, known := attempts[info.Code]
			if !known {
				t.Fatal("the request has no row in attempts")
			}
			withGuarded(t, func(g *guarded) {
				if info.Code == protocol.CodeAddWritePermOfBroker {
					g.send(g.admin, "", protocol.CodeWipeWritePermOfBroker, a)
				}
				before := g.visible()
				for _, secret := range []string{"", "a guess at the secret"} {
					if resp := g.send(g.stranger, secret, info.Code, a); (resp.Code == protocol.Success) != (info.Class == protocol.Public) {
						g.t.Errorf("a stranger gets code %d: %s", resp.Code, resp.Remark)
					}
				}
				if after := g.visible(); after != before {
					g.t.Fatalf("a stranger changed\n%sinto\n%s", before, after)
				}
				sender, secret := g.admin, ""
				if info.Class == protocol.Peer {
					if resp := g.send(g.admin, "", info.Code, a); resp.Code == protocol.Success {
						g.t.Error("admin.allow replaces the signature of a broker")
					}
					sender, secret = g.broker, routeSecret
				}
				resp := g.send(sender, secret, info.Code, a)
				if changed := g.visible() != before; changed != a.changes {
					g.t.Errorf("from an allowed sender: code %d (%s), changed: %v", resp.Code, resp.Remark, changed)
				}
			})
		})
	}
}
