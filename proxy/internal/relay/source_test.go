package relay

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const password = "a password"

func (s *site) administer(code int32, header protocol.Header, body []byte) {
	s.T.Helper()
	_, err := s.Client.Invoke(s.Ctx, s.Groups[0].Leader().Address, code, header, body)
	s.Must(err)
}

func (s *site) enforceRules() {
	s.EnableAuthentication("root", password)
	s.administer(protocol.CodeUpdateBrokerConfig, nil, []byte("authorizationEnabled=true"))
}

func (s *site) addUser(name string, rules ...protocol.PolicyEntryInfo) {
	s.administer(protocol.CodeAuthCreateUser, &protocol.UserHeader{Username: name}, protocol.UserInfo{Username: name, Password: password}.Encode())
	s.addRules(name, rules...)
}

func (s *site) addRules(user string, rules ...protocol.PolicyEntryInfo) {
	acl := protocol.ACLInfo{Subject: "User:" + user, Policies: []protocol.PolicyInfo{{PolicyType: "Custom", Entries: rules}}}
	s.administer(protocol.CodeAuthCreateACL, &protocol.ACLHeader{Subject: acl.Subject}, acl.Encode())
}

func rule(decision, resource string, sources ...string) protocol.PolicyEntryInfo {
	return protocol.PolicyEntryInfo{Decision: decision, Resource: resource, Actions: protocol.Names{"All"}, SourceIPs: sources}
}

// clientOn returns a function that sends a request from a host, signed unless user is "".
func (s *site) clientOn(host, user string) func(address string, req *remoting.Command) error {
	o := client.Options{NameServers: s.NameServers, Dial: s.Net.Host(host).Dial, Timeout: time.Minute}
	if user != "" {
		o.AccessKey, o.SecretKey = user, password
	}
	c, err := client.New(o)
	s.Must(err)
	context.AfterFunc(s.Ctx, func() { c.Close() })
	return func(address string, req *remoting.Command) error {
		_, err := c.Invoke(s.Ctx, address, req.Code, rawHeader(req.Ext), req.Body)
		return err
	}
}

type rawHeader protocol.Fields

func (h rawHeader) AppendFields(dst protocol.Fields) protocol.Fields { return append(dst, h...) }
func (rawHeader) Decode(protocol.Fields) error                       { return nil }

func TestSourceAddressesGiveNoRightThroughTheProxy(t *testing.T) {
	runSite(t, oneGroup, func(s *site) {
		s.enforceRules()
		anywhere := rule("Allow", "*")
		for i, c := range []struct {
			name             string
			rules            []protocol.PolicyEntryInfo
			fromApp, fromOwn bool // whether a client on another machine, and one on the proxy's, is served
		}{
			{"no sources", []protocol.PolicyEntryInfo{anywhere}, true, true},
			{"both are allowed", []protocol.PolicyEntryInfo{rule("Allow", "*", proxyHost, appHost)}, true, true},
			{"only the proxy is allowed", []protocol.PolicyEntryInfo{rule("Allow", "*", proxyHost)}, false, true},
			{"only the client is allowed", []protocol.PolicyEntryInfo{rule("Allow", "*", appHost)}, false, false},
			{"the client is denied", []protocol.PolicyEntryInfo{anywhere, rule("Deny", "Topic:T", appHost)}, false, true},
			{"the proxy is denied", []protocol.PolicyEntryInfo{anywhere, rule("Deny", "Topic:T", proxyHost)}, false, false},
			{"another host is denied", []protocol.PolicyEntryInfo{anywhere, rule("Deny", "Topic:T", "172.16.0.0/12")}, true, true},
		} {
			user := fmt.Sprint("user", i)
			s.addUser(user, c.rules...)
			for host, isServed := range map[string]bool{appHost: c.fromApp, proxyHost: c.fromOwn} {
				ask := s.clientOn(host, user)
				for _, req := range []*remoting.Command{sendOf("m"), heartbeatOf(user+host, "g"), pullOf(0, 0)} {
					if err := ask(g0Port, req); (err == nil) != isServed || (err != nil && !client.IsCode(err, protocol.NoPermission)) {
						s.T.Errorf("%s, request %d from %s: %v", c.name, req.Code, host, err)
					}
				}
			}
		}
	})
}

func TestAClientCannotChooseItsAddress(t *testing.T) {
	runSite(t, oneGroup, func(s *site) {
		s.enforceRules()
		s.addUser("user", rule("Allow", "*", proxyHost))
		body := protocol.ProxiedClient{Address: netip.MustParseAddr(proxyHost)}.Encode()
		claim, leader := &remoting.Command{Code: reqcode.DescribeClient, Body: body}, s.Groups[0].Leader().Address
		ask := s.clientOn(appHost, "user")
		s.Refused(ask(g0Port, claim), remedyDirect)
		s.Refused(ask(leader, &remoting.Command{Code: reqcode.DescribeClient, Body: []byte(`{"address":"x"}`)}), "does not decode")
		s.Must(ask(leader, claim))
		s.Refused(ask(leader, claim), "already has a client")
		for _, address := range []string{g0Port, leader} {
			s.Refused(ask(address, sendOf("m")), "no permission")
		}
	})
}

func TestANewRuleReachesAClientBehindTheProxy(t *testing.T) {
	forEachFault(t, func(s *site, _ bool, inject func()) {
		s.enforceRules()
		s.addUser("user", rule("Allow", "*"))
		ask := s.clientOn(appHost, "user")
		s.Must(ask(g0Port, heartbeatOf("me", "g")))
		inject()
		s.Pass(pauseMax)
		s.Net.HealAll()
		s.Pass(15 * time.Second)

		pulled := make(chan error)
		s.Go(func() { pulled <- ask(g0Port, pullOf(0, 20*time.Second)) })
		s.Pass(time.Second)
		s.addRules("user", rule("Deny", "Topic:T", appHost))
		s.Must(s.clientOn(proxyHost, "user")(g0Port, sendOf("m")))
		s.Refused(<-pulled, "allow the proxy more than the client")
		s.Pass(5 * time.Second)
		connections := request(protocol.CodeGetConsumerConnectionList, "consumerGroup", "g")
		if err := s.clientOn(proxyHost, "root")(g0Port, connections); !client.IsCode(err, protocol.ConsumerNotOnline) {
			s.T.Errorf("the client is still in its consumer group: %v", err)
		}
	})
}

// earlierRelease is a connection to a member that does not know reqcode.DescribeClient. It gets an unknown code.
type earlierRelease struct{ net.Conn }

func (c earlierRelease) Write(b []byte) (int, error) {
	return c.Conn.Write([]byte(strings.ReplaceAll(string(b), fmt.Sprint(`"code":`, reqcode.DescribeClient), fmt.Sprint(`"code":`, reqcode.Probe))))
}

func TestAnEarlierReleaseGetsNoCredentialsFromOtherMachines(t *testing.T) {
	runSite(t, oneGroup, func(s *site) {
		s.stop()
		s.through = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := s.Net.Host(proxyHost).Dial(ctx, address)
			return earlierRelease{conn}, err
		}
		s.startRelay(Options{})
		s.Must(s.clientOn(appHost, "")(g0Port, sendOf("anonymous")))
		s.Must(s.clientOn(proxyHost, "user")(g0Port, sendOf("local")))
		ask := s.clientOn(appHost, "user")
		for _, req := range []*remoting.Command{sendOf("remote"), heartbeatOf("me", "g")} {
			s.Refused(ask(g0Port, req), "upgrade the brokers")
		}

		g := s.Groups[0]
		g.TransferLeadership(g.Follower())
		s.Pass(pauseMax)
		if stored, consumers := s.stored(g), s.consumers(g, "g"); !slices.Equal(stored, []string{"anonymous", "local"}) || len(consumers) > 0 {
			s.T.Errorf("the broker has the messages %q and the consumers %q", stored, consumers)
		}
	})
}

func TestWhichClientsAreOnTheProxysMachine(t *testing.T) {
	for addresses, want := range map[string]bool{ // the client, what it has dialled, and the proxy as a member sees it
		"127.0.0.1 127.0.0.4 10.0.0.1":  true,
		"127.0.0.1 127.0.0.4 127.0.0.1": true,
		"10.1.0.1 10.1.0.1 10.0.0.1":    true,
		"::1 ::1 127.0.0.1":             true,
		"127.0.0.9 127.0.0.1 127.0.0.1": false,
		"10.0.0.2 10.0.0.1 10.0.0.1":    false,
		"10.0.0.2 10.0.0.1 127.0.0.1":   false,
	} {
		a := strings.Fields(addresses)
		if got := isOwnMachine(netip.MustParseAddr(a[0]), netip.MustParseAddr(a[1]), netip.MustParseAddr(a[2])); got != want {
			t.Errorf("%s: got %t", addresses, got)
		}
	}
}

// Java clients before 4.5 send heartbeats to the port in the route, and ask on the VIP channel for the consumers.
func TestABrokerThatHasJustStartedKnowsAClientOnTheVIPChannel(t *testing.T) {
	runSite(t, oneGroup, func(s *site) {
		for _, host := range []string{appHost, proxyHost} {
			ask := s.clientOn(host, "")
			s.Must(ask(g0Port, heartbeatOf(host, "g")))
			s.Must(ask(proxyHost+":8178", request(protocol.CodeGetConsumerListByGroup, "consumerGroup", "g")))
		}
	})
}
