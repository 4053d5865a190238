package v5

import (
	"fmt"
	"os/exec"
	"testing"
)

// What the quick starts of RocketMQ's documentation do works with one process and another address: the clients keep
// their settings but for the request timeout, the name is localhost, and nobody has made topic or group before.
func TestQuickStarts(t *testing.T) {
	t.Parallel()
	port := cluster.ports + quickStartOffset
	serveSingleNode(t, port)
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			d := ownDriver(t, client, fmt.Sprintf("localhost:%d", port), login{})
			t.Cleanup(d.stop)
			topic, pushed, received := unique("TestTopic"), unique("YourConsumerGroup"), unique("SimpleConsumerGroup")
			want := numbered("hello", 3)
			d.must(t, "send", o{"topic": topic, "body": want[0]})
			d.must(t, "push", o{"group": pushed, "topic": topic, "filter": "*"})
			d.must(t, "simple", o{"group": received, "topic": topic, "filter": "*", "wait": 5000})
			d.sendAll(t, topic, want[1:], nil)
			d.awaitBodies(t, pushed, want)
			for range want {
				d.receiveOne(t, received)
			}
		})
	}
}

// serveSingleNode runs "raftmq server" on seven ports until the test ends. The first port is for gRPC. It returns the
// address of the NameServer.
func serveSingleNode(t *testing.T, port int) string {
	t.Helper()
	server := exec.Command(cluster.binary, "server", "--data", t.TempDir(), "--grpc-port", fmt.Sprint(port), "--namesrv-port", fmt.Sprint(port+1),
		"--port", fmt.Sprint(port+4), "--raft-port", fmt.Sprint(port+5), "--admin-port", fmt.Sprint(port+6)) // a broker also has the port two below its own
	serve(t, server)
	eventually(t, func() error {
		_, err := get(loopback(port+6), "/readyz", login{})
		return err
	})
	awaitPort(t, port)
	return loopback(port + 1)
}
