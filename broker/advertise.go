package broker

import (
	"maps"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
)

// advertise gives all clients another address for this member, until it stops. It calls done when the NameServers have
// the address.
//
// The address is a client view for every network. So the member keeps its identity at the NameServers, and message
// ids are translated as for any view. It is not replicated or stored, because a container's next start has another
// port mapping.
func (b *Broker) advertise(m *member, address string, done func()) error {
	b.reloading.Lock()
	hasViews := len(b.configuredViews) > 0
	b.reloading.Unlock()
	if len(m.node.Status().Members) > 1 || hasViews || m.config.FloatingAddress.IsValid() {
		return rpc.Refuse(rpc.ErrNoPermission, "only a single broker without client views can change its address while it runs: "+
			"set brokerIP1 and listenPort in broker.conf, client in the cluster file, or --advertise of raftmq server, and restart it")
	}
	b.reloading.Lock()
	next := *b.live.Load()
	next.ClientViews = map[string]map[string]string{}
	maps.Copy(next.ClientViews, b.live.Load().ClientViews)
	next.ClientViews[next.Node] = settings.ViewsForAll(address)
	b.live.Store(&next)
	b.reloading.Unlock()
	b.viewsChanged.Ring()
	m.registrar.AddressChanged()
	m.registrar.AfterRegistered(done)
	return nil
}
