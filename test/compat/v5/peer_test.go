package v5

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

const peerProxy = "../../../scripts/peers/rocketmq/proxy.sh"

// RocketMQ's own proxy finds in these brokers what it needs: clients can do through it all that they can do without.
func TestBehindRocketMQsProxy(t *testing.T) {
	jars, err := filepath.Abs("target/rocketmq")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(peerProxy, "fetch", jars).CombinedOutput(); err != nil {
		t.Skipf("RocketMQ's proxy cannot be had here: %v: %s", err, out)
	}
	port := cluster.ports + 60 // behindProxy has one at 50
	proxy := exec.Command(peerProxy, fmt.Sprint(port), jars, cluster.namesrv)
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = proxy.Process.Signal(syscall.SIGTERM)
		_ = proxy.Wait()
	})
	awaitPort(t, port)
	for _, client := range []string{"go", "java"} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			driverOf(t, client) // it is built
			d, err := startDriver(client, fmt.Sprintf("127.0.0.1:%d", port))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(d.stop)
			d.typed = true
			topic := d.topic(t, 1)
			eventually(t, func() error { // it is slow at first
				_, err := d.ask("send", o{"topic": topic, "body": "first"})
				return err
			})
			for name, do := range cases {
				if client == "go" && name == "order" {
					continue // the fault of this client that docs/grpc.md names
				}
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					do(t, d)
				})
			}
		})
	}
}
