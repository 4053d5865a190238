package v5

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
)

const (
	peerProxy = "../../../scripts/peers/rocketmq/proxy.sh"
	// peerProxyJars is the name under which compat-v5.sh fetches the proxy, and its directory below target.
	peerProxyJars = "rocketmq"
)

// RocketMQ's own proxy finds in these brokers what it needs: clients can do through it all that they can do without.
// The proxy signs its requests as the super user.
func TestBehindRocketMQsProxy(t *testing.T) {
	t.Parallel()
	build(t, peerProxyJars)
	port := cluster.ports + peerProxyOffset
	proxy := exec.Command(peerProxy, fmt.Sprint(port), filepath.Join("target", peerProxyJars), cluster.namesrv)
	// the optimizing compiler costs more than it saves here
	proxy.Env = append(operator.ifAuthenticated().environment(), "PROXY_HEAP=512m", "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1")
	// It exits if its first request takes 3 s. With setsid, Linux gives it a share of the CPU that no other test dilutes.
	proxy.Env = append(proxy.Env, "launcher=setsid")
	serve(t, proxy)
	awaitPort(t, port)
	for _, client := range []string{"go", "java"} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			d := ownDriver(t, client, loopback(port), application.ifAuthenticated())
			t.Cleanup(d.kill)
			d.typed = true
			topic := d.topic(t, 1)
			eventually(t, func() error { // it is slow at first
				_, err := d.ask("send", o{"topic": topic, "body": "first"})
				return err
			})
			if *withPriorities {
				t.Run("priorities", func(t *testing.T) { urgentFirst(t, d, cluster.server()) })
			}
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
