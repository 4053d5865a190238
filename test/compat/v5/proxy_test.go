package v5

import (
	"flag"
	"os/exec"
	"testing"
)

var behindOwnProxy = flag.Bool("own-proxy", false, `also run every case through "raftmq proxy"`)

// serveOwnProxy runs "raftmq proxy" until the test ends. It has no credentials of its own: it passes on those of its
// clients.
func serveOwnProxy(t *testing.T, port int) {
	t.Helper()
	serve(t, exec.Command(cluster.binary, "proxy", "--namesrv", cluster.namesrv, "--listen", loopback(port)))
	awaitPort(t, port)
}

// Clients can do through a standalone proxy all that they can do at the port of a node.
func TestBehindOwnProxy(t *testing.T) {
	if !*behindOwnProxy {
		t.Skip("needs -own-proxy")
	}
	t.Parallel()
	port := cluster.ports + casesProxyOffset
	serveOwnProxy(t, port)
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			d := ownDriver(t, client, loopback(port), application.ifAuthenticated())
			t.Cleanup(d.kill)
			for name, do := range cases {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					do(t, d)
				})
			}
		})
	}
}
