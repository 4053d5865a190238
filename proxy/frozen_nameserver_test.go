package proxy

import (
	"context"
	"net"
	"testing"
)

func TestLookupsGetPastAFrozenNameServerWithinARequest(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		defer c.listen(c.net.Host("frozen"), 9876).Close()
		for name, lookUp := range map[string]func(context.Context, *Proxy) (any, error){
			"route":  func(ctx context.Context, p *Proxy) (any, error) { return p.routes.route(ctx, "TBW102") },
			"leader": func(ctx context.Context, p *Proxy) (any, error) { return p.directory.address(ctx, groupName, 0) },
		} {
			p, err := New(Options{Listener: &net.TCPListener{}, NameServers: []string{"frozen:9876", "ns:9876"}, Dial: c.net.Host(appHost).Dial})
			c.sim.Must(err)
			ctx, cancel := context.WithTimeout(t.Context(), requestTimeout/2)
			if _, err := lookUp(ctx, p); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			cancel()
			p.client.Close()
			p.server.Stop()
		}
	})
}
