package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// application is a client that is connected to the old cluster.
type application struct {
	protocol.Connection
	group                string
	consumes, broadcasts bool
}

// proxyGroup is the consumer group with which RocketMQ's separate proxies share their clients' heartbeats. Source:
// HeartbeatSyncer.
const proxyGroup = "CID_DefaultHeartBeatSyncerTopic"

func (a application) String() string {
	host, _, _ := net.SplitHostPort(strings.TrimPrefix(a.ClientAddr, "/"))
	if a.group == proxyGroup {
		return "the proxy at " + cmp.Or(host, a.ClientAddr)
	}
	role := "producer"
	if a.consumes {
		role = "consumer"
	}
	return fmt.Sprintf("%s %s at %s", role, a.group, cmp.Or(host, a.ClientAddr))
}

// errNoProducerList means that all other applications were listed.
var errNoProducerList = errors.New("this release of RocketMQ cannot list its producers")

// applications lists the clients of the old cluster, once for each broker that they are connected to.
func (m *Mirror) applications(ctx context.Context, old []broker) (all []application, unlisted error) {
	var mu sync.Mutex
	var asking errgroup.Group
	asking.SetLimit(askedAtOnce)
	for _, b := range old {
		for group := range b.groups {
			asking.Go(func() error {
				var list protocol.ConsumerConnection
				err := ask(ctx, m.from, b.addr, protocol.CodeGetConsumerConnectionList, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, &list)
				if err != nil && !client.IsCode(err, protocol.ConsumerNotOnline) {
					return fmt.Errorf("consumers of broker %s: %w", b.name, err)
				}
				mu.Lock()
				defer mu.Unlock()
				for _, c := range list.ConnectionSet {
					all = append(all, application{c, group, true, list.MessageModel == "BROADCASTING"})
				}
				return nil
			})
		}
	}
	if err := asking.Wait(); err != nil {
		return all, err
	}

	for _, b := range old {
		var table protocol.ProducerTableInfo
		if err := ask(ctx, m.from, b.addr, protocol.CodeGetAllProducerInfo, nil, &table); client.IsCode(err, protocol.RequestCodeNotSupported) {
			unlisted = errNoProducerList
		} else if err != nil {
			return all, fmt.Errorf("producers of broker %s: %w", b.name, err)
		}
		delete(table.Data, "CLIENT_INNER_PRODUCER") // every Java client has it, also a dashboard
		for group, producers := range table.Data {
			for _, p := range producers {
				all = append(all, application{
					Connection: protocol.Connection{ClientAddr: p.RemoteIP, Language: p.Language, Version: p.Version},
					group:      group,
				})
			}
		}
	}
	return all, unlisted
}

// firstJavaWithLogin is the version that Java 4.4.0 reports.
const firstJavaWithLogin = 293

// The tested libraries of docs/clients.md. Only Java's report their real version.
var (
	testedJava   = []string{"4.", "5.0.", "5.1.", "5.2.", "5.3.", "5.4.", "5.5."}
	testedOthers = map[string]string{"GO": "Go 2.0.0 to 2.1.2", "CPP": "C++ 2.1.0"}
)

const keepPlainClients = "a secure cluster must keep tls.plain_clients"

const keepsOwnOffsets = "and keeps its own offsets: it misses messages unless it gets a raftmq group reset after its move"

// concerns says what the owner of an application should know before it moves.
func (a application) concerns() (all []string) {
	if a.group == proxyGroup {
		return []string{"its clients are not listed; stop it when they have all moved"}
	}
	version := strings.NewReplacer("V", "", "_", ".").Replace(protocol.VersionName(a.Version))
	switch tested := testedOthers[a.Language]; {
	case tested != "":
		all = append(all, "its library does not report a version; only "+tested+" is tested")
	case a.Language != "JAVA":
		all = append(all, "libraries in "+a.Language+" are not tested")
	case a.Version < firstJavaWithLogin:
		all = append(all, "it reports a Java version before 4.4: those cannot log in, and of 3.x only 3.5.8 is tested")
	case !slices.ContainsFunc(testedJava, func(line string) bool { return strings.HasPrefix(version, line) }):
		all = append(all, "Java "+version+" is not tested")
	}

	switch {
	case a.Language == "GO" || a.Language == "CPP":
		all = append(all, "its library has no TLS: "+keepPlainClients)
	case a.Language == "JAVA" && a.Version < firstJavaWithLogin:
		all = append(all, "if that is Node's ali-ons or Java 3.x, it has no TLS: "+keepPlainClients)
	case a.Language != "JAVA":
		all = append(all, "if its library has no TLS, "+keepPlainClients)
	}

	switch {
	case !a.consumes:
	case a.Language == "GO" || a.Language == "CPP" || (a.Language == "JAVA" && a.Version < firstJavaWithLogin):
		all = append(all, "it can pause for 30 s in any fail-over")
	default:
		all = append(all, "a fail-over can pause it for 30 s, without floating addresses or a balancer")
	}
	if a.broadcasts {
		all = append(all, "it broadcasts, "+keepsOwnOffsets)
	}
	return all
}
