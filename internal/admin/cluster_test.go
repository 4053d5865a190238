package admin

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// remoteListener makes every connection appear to come from another machine.
type remoteListener struct{ net.Listener }

func (l remoteListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return remoteConn{conn}, nil
}

type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

// By default a NameServer refuses admin requests from other machines, including those of the brokers.
func TestDeleteRoutesFailsOnlyIfARefusingNameServerHasTheRoute(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := namesrv.New(namesrv.Options{Listener: remoteListener{ln}, ReadyAfter: -1})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- server.Run(ctx) }()
	defer func() { cancel(); <-stopped }()
	addr := ln.Addr().String()
	c, err := client.New(client.Options{NameServers: []string{addr}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	body := protocol.RegisterBrokerBody{Topics: []protocol.TopicConfig{
		{TopicName: "listed", ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6}, {TopicName: "other", ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6},
	}}
	header := &protocol.RegisterBrokerHeader{BrokerName: "a", BrokerAddr: "127.0.0.1:1", ClusterName: "c"}
	if _, err := c.Invoke(ctx, addr, protocol.CodeRegisterBroker, header, body.Encode()); err != nil {
		t.Fatal(err)
	}

	if err := c.Admin().DeleteRoutes(ctx, "", "gone"); err != nil {
		t.Errorf("a topic without a route: %v", err)
	}
	if err := c.Admin().DeleteRoutes(ctx, "", "listed"); !client.IsCode(err, protocol.NoPermission) {
		t.Errorf("a topic that keeps its route: %v", err)
	}
}
