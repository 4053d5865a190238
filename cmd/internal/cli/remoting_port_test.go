package cli

import (
	"crypto/tls"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func TestRemotingListenPortServesBothProtocols(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	const broker = "mqbroker -n 127.0.0.1:NAMESRV -c DIR/broker.conf"
	for name, lines := range map[string][]string{
		"mqproxy":  {broker, "mqproxy -n 127.0.0.1:NAMESRV -pc DIR/proxy.json"},
		"mqbroker": {broker + " --enable-proxy -pc DIR/proxy.json"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStarter(t)
			defer s.stop()
			s.spawn("mqnamesrv -c DIR/namesrv.conf")
			var last *harness.Process
			for _, line := range lines {
				last = s.spawn(line)
			}
			last.AwaitOutput("startup successfully")

			port := s.words.Replace("SECOND")
			askAsRecentJava(t, "127.0.0.1:"+port)
			if log := last.Output(); strings.Contains(log, "its own port") || strings.Contains(log, "has no port") {
				t.Errorf("the proxy takes ports that no client needs:\n%s", log)
			}

			s.words = strings.NewReplacer("NAMESRV", port, "GRPC", port)
			s.firstRemotingRequests(0, 1, false)
			s.firstGRPCRequests(0)
			checkBothWithTLS(t, "127.0.0.1:"+port)
		})
	}
}

// askAsRecentJava asks for a route as a client that needs only one port.
func askAsRecentJava(t *testing.T, address string) {
	c := remoting.NewClient(remoting.ClientOptions{Language: protocol.Java, Version: protocol.Version})
	defer c.Close()
	_, err := c.Invoke(t.Context(), address, &remoting.Command{Code: protocol.CodeGetRouteInfoByTopic, Ext: protocol.Fields{{Key: "topic", Value: "TBW102"}}})
	harness.Must(t, err)
}

// checkBothWithTLS connects as stock clients do, which accept any certificate.
func checkBothWithTLS(t *testing.T, address string) {
	config := &tls.Config{InsecureSkipVerify: true}
	socket, err := tls.Dial("tcp", address, config)
	harness.Must(t, err)
	conn := remoting.NewConn(socket, remoting.ClientOptions{})
	defer conn.Close()
	if resp, err := conn.Invoke(t.Context(), &remoting.Command{Code: protocol.CodeGetBrokerClusterInfo}); err != nil || resp.Code != protocol.Success {
		t.Errorf("remoting: %v, %v", resp, err)
	}

	channel, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(config)), grpc.WithNoProxy())
	harness.Must(t, err)
	defer channel.Close()
	channel.Connect()
	harness.Eventually(t, "gRPC with TLS", func() bool { return channel.GetState() == connectivity.Ready })
}
