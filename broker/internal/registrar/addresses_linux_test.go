package registrar_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// fakeDNS gives every name the addresses 127.0.0.N that were last passed to publish. It uses no socket.
func fakeDNS(t *testing.T) (publish func(hosts ...byte)) {
	var published atomic.Pointer[[]byte]
	answer := func(c net.Conn) {
		defer c.Close()
		query := make([]byte, 512) // after its length, as over TCP
		if _, err := io.ReadAtLeast(c, query, 14); err != nil {
			return
		}
		question := query[14 : 14+bytes.IndexByte(query[14:], 0)+5]
		var hosts []byte
		if isIPv4 := question[len(question)-3] == 1; isIPv4 {
			hosts = *published.Load()
		}
		reply := append([]byte{query[2], query[3], 0x85, 0x80, 0, 1, 0, byte(len(hosts)), 0, 0, 0, 0}, question...)
		for _, host := range hosts {
			reply = append(reply, 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, host)
		}
		c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
	}
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go answer(far)
		return near, nil
	}}
	return func(hosts ...byte) { published.Store(&hosts) }
}

func TestAMemberRegistersAtEveryAddressOfAName(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listen := func(address string) net.Listener {
		ln, err := net.Listen("tcp", address)
		must(err)
		return ln
	}
	run := func(serve func(context.Context) error) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { serve(ctx) })
		t.Cleanup(running.Wait)
		return func() { cancel(); running.Wait() }
	}
	publish, secret, clients := fakeDNS(t), []byte("a secret of sufficient length for both"), listen("127.0.0.1:0")
	_, port, _ := net.SplitHostPort(clients.Addr().String())
	at := func(host byte) string { return net.JoinHostPort(net.IPv4(127, 0, 0, host).String(), port) }
	nameServer := func(host byte) (stop func()) {
		s, err := namesrv.New(namesrv.Options{Listener: listen(at(host)), ReadyAfter: -1, Secret: secret})
		must(err)
		return run(s.Run)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	asker := remoting.NewClient(remoting.ClientOptions{})
	defer asker.Close()
	expect := func(listed bool, hosts ...byte) {
		t.Helper()
		for _, host := range hosts {
			if wait.Until(ctx, func() bool {
				resp, err := asker.Invoke(ctx, at(host), &remoting.Command{Code: protocol.CodeGetBrokerClusterInfo})
				return err == nil && bytes.Contains(resp.Body, []byte(at(1))) == listed
			}) != nil {
				t.Fatalf("%s lists the member: %v", at(host), !listed)
			}
		}
	}

	stopFirst := nameServer(2)
	for host := byte(3); host <= 6; host++ {
		nameServer(host)
	}
	publish(2, 3, 4)
	name, raft := "namesrv.test:"+port, listen("127.0.0.1:0")
	o := broker.Options{
		Cluster: "c", Name: "g", Node: "n0", Listener: clients, Advertise: at(1), NameServers: []string{name}, RegisterSecret: secret, Dir: t.TempDir(),
		Raft: raftlog.Options{Listener: raft, Peers: []raftlog.Peer{{Name: "n0", Address: raft.Addr().String()}},
			SegmentBytes: 8 << 20, ReserveBytes: 8 << 20},
	}
	b, err := broker.New(o)
	must(err)
	run(b.Run)
	expect(true, 2, 3, 4)

	publish(2, 3, 5) // one dies, one leaves DNS but keeps running, and one is new
	stopFirst()
	expect(true, 5, 3, 4)
	must(wait.Until(ctx, func() bool { return maps.Equal(b.Status().NameServers, map[string]string{name: "ok"}) }))
	nameServer(2)
	expect(true, 2)

	o.NameServers = []string{at(6)}
	must(b.Reload(o))
	expect(true, 6)
	expect(false, 2, 3, 4, 5)
}
