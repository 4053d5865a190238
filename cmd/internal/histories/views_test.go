package histories

import (
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/simcluster"
)

// The chart's job sets client views while the pods restart, so it cannot rely on a restart after it.
func TestClientViewsChangeWithoutARestart(t *testing.T) {
	const network = "192.168.0.0/16"
	onSecureSite(t, func(h *history) {
		h.boot()
		n := h.nodes[1]
		outside, err := client.New(client.Options{NameServers: h.config.Namesrv.Addrs, Dial: h.Net.Host("192.168.7.7").Dial})
		h.Must(err)
		defer outside.Close()
		awaitHost := func(host string) {
			h.Until(func() string {
				groups := map[string]bool{}
				h.forRoutes(outside, func(group, address string) string {
					if hostOf(address) == host {
						groups[group] = true
					}
					return ""
				})
				return simcluster.Unless(len(groups) == len(h.config.Groups(n.Name)), "only %v have a member at %s", groups, host)
			})
		}

		for _, host := range []string{"192.168.1.1", "192.168.1.2"} {
			h.must("node add %s --client-view %s=%s", n.Name, network, host)
			awaitHost(host)
		}
		h.must("node add %s --client-view %s=", n.Name, network)
		awaitHost(n.Host)

		for i, g := range h.config.Groups(n.Name) {
			g.Peer(n.Name).Views = config.TableOf(map[string]string{network: fmt.Sprint("192.168.1.3:", 20911+10*i)})
		}
		token, err := h.config.Admin.LoadToken()
		h.Must(err)
		h.mustReload(fmt.Sprintf("broker.%s.peer.%s.client_views", h.config.Brokers[0].Name, n.Name), token, n)
		awaitHost("192.168.1.3")
	})
}
