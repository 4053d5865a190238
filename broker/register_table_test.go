package broker

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// meteredConn counts what is written.
type meteredConn struct {
	net.Conn
	written *atomic.Int64
}

func (c meteredConn) Write(b []byte) (int, error) {
	c.written.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// topicList makes the body of code 18 for topics with one queue.
func topicList(names ...string) []byte {
	var list protocol.TopicConfigList
	for _, name := range names {
		list.TopicConfigList = append(list.TopicConfigList, protocol.TopicConfig{TopicName: name, ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6})
	}
	return list.Encode()
}

// A NameServer of ours, beside one that knows nothing of changes, is told each change by itself, also by a new leader.
func TestRegistrationCostsWhatChanged(t *testing.T) {
	race.SkipSlow(t)
	synctest.Test(t, func(t *testing.T) {
		var written atomic.Int64
		g := newTestGroup(t, 3, func(o *Options) {
			dial := o.Dial
			o.NameServers = append(o.NameServers, "ours:9876")
			o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := dial(ctx, addr)
				if err != nil || addr != "ours:9876" {
					return conn, err
				}
				return meteredConn{conn, &written}, nil
			}
		})
		ln, err := g.net.Host("ours").Listen(":9876")
		if err != nil {
			t.Fatal(err)
		}
		s, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(ctx) })
		t.Cleanup(func() { stop(); running.Wait() })

		leader := g.leader()
		told := func() []string {
			resp, err := g.client.Invoke(t.Context(), "ours:9876", &remoting.Command{Code: protocol.CodeGetAllTopicListFromNameServer})
			if err != nil {
				t.Fatal(err)
			}
			var list protocol.TopicList
			if err := list.Decode(resp.Body); err != nil {
				t.Fatal(err)
			}
			return list.TopicList
		}
		agree := func(what string) {
			t.Helper()
			g.eventually("the topics after "+what, func() bool {
				topics, _ := g.members[leader].broker.member.Load().State.Topics()
				var names []string
				for _, topic := range topics {
					names = append(names, topic.Name)
				}
				return slices.Equal(names, told())
			})
		}
		costs := func(what string, most int64, do func()) {
			t.Helper()
			before := written.Load()
			do()
			agree(what)
			n := written.Load() - before
			t.Logf("%s cost %d bytes", what, n)
			if n > most {
				t.Errorf("want at most %d", most)
			}
		}
		must := func(code int32, ext protocol.Fields, body []byte) {
			t.Helper()
			if resp := g.administer(leader, code, ext, body...); resp.Code != protocol.Success {
				t.Fatal(code, resp.Code, resp.Remark)
			}
		}
		var many []string
		for i := range 3000 {
			many = append(many, fmt.Sprintf("many-%x", i*2654435761))
		}
		must(protocol.CodeUpdateAndCreateTopicList, nil, topicList(many...))
		agree("many")
		costs("one new topic", 2000, func() { must(protocol.CodeUpdateAndCreateTopic, topicFields("new", 1, 1, 6), nil) })
		if !slices.Contains(told(), "new") || !g.names.knows("new") || !g.names.knows(many[0]) {
			t.Error("a topic was answered for before both NameServers knew it")
		}
		costs("a deletion", 2000, func() { must(protocol.CodeDeleteTopicInBroker, fields("topic", "new"), nil) })
		costs("a new leader", 12_000, func() {
			g.kill(leader)
			leader = g.leader(leader)
			must(protocol.CodeUpdateAndCreateTopic, topicFields("newer", 1, 1, 6), nil)
		})
	})
}

// What a NameServer has after any mixture of changes and whole tables is the table, whichever versions it was told.
func TestChangesAddUpToTheTable(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		m := g.members[0].broker.member.Load()
		log := m.registrar.Topics
		log.NamesMax = 60
		type remote struct {
			label string
			perms map[string]int32
		}
		remotes := make([]remote, 3)
		random := rand.New(rand.NewPCG(1, 2))
		parts, wholes := 0, 0
		tell := func(r *remote) {
			configs, version, ok := log.Since(r.label)
			if ok {
				parts++
			} else {
				wholes++
				configs, version = log.Whole()
				r.perms = map[string]int32{}
			}
			for _, c := range configs {
				r.perms[c.TopicName] = c.Perm
				if c.ReadQueueNums == protocol.TopicDeleted {
					delete(r.perms, c.TopicName)
				}
			}
			r.label = registrar.VersionLabel(version)
			want := map[string]int32{}
			topics, _ := m.State.Topics()
			for _, topic := range topics {
				want[topic.Name] = registrar.AsRegistered(topic, m.settings.Permission(), m.settings.AutoTopics()).Perm
			}
			if !maps.Equal(r.perms, want) {
				t.Fatalf("told %v, want %v", r.perms, want)
			}
		}
		for range 300 {
			name := fmt.Sprint("t", random.IntN(20))
			switch random.IntN(24) {
			case 0:
				g.administer(0, protocol.CodeUpdateBrokerConfig, nil, []byte(fmt.Sprint("brokerPermission=", 2+2*random.IntN(3)))...)
			case 1:
				var many []string
				for i := range random.IntN(2 * log.NamesMax) {
					many = append(many, fmt.Sprint("m", i, "-", random.IntN(3)))
				}
				g.administer(0, protocol.CodeUpdateAndCreateTopicList, nil, topicList(many...)...)
			case 2, 3, 4, 5, 6:
				g.administer(0, protocol.CodeDeleteTopicInBroker, fields("topic", name))
			case 7, 8, 9, 10, 11:
				g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields(name, 1, 1, 2+2*random.IntN(3)))
			default:
				tell(&remotes[random.IntN(len(remotes))])
			}
		}
		if parts < 50 || wholes < 5 {
			t.Errorf("%d times changes and %d times all were told", parts, wholes)
		}
	})
}

func TestAMissedChangeMakesNameServersGetTheWholeTable(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		m := g.members[0].broker.member.Load()
		log := registrar.NewTopicLog(m.State, m.settings) // Apply does not notify this one
		before := registrar.VersionLabel(log.Version())
		for _, name := range []string{"missed", "noted"} {
			g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields(name, 1, 1, 6))
		}
		log.Record([]string{"noted"})
		if changes, _, ok := log.Since(before); ok {
			t.Errorf("%+v is given as all that has changed", changes)
		}
	})
}
