package registrar

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/wait"
)

// Reloaded makes the member follow the list of NameServers in its settings, and register a changed list of broker
// groups at once. It never blocks.
func (g *Registrar) Reloaded() { g.reloaded.Ring() }

// followAddresses runs keep for each NameServer of the settings until ctx ends, and unregisters from those that leave
// the list.
func (g *Registrar) followAddresses(ctx context.Context) {
	stops := map[string]func(){}
	defer func() {
		for _, stop := range stops {
			stop()
		}
	}()

	for last := g.roster(); ; {
		if now := g.roster(); now != last {
			last = now
			g.changed()
		}

		wanted := g.Topics.settings.NameServers()
		for _, addr := range wanted {
			if stops[addr] == nil {
				stops[addr] = g.start(ctx, addr)
			}
		}
		for _, addr := range g.addresses() {
			if slices.Contains(wanted, resolve.NameOf(addr)) {
				continue
			}
			if stop := stops[addr]; stop != nil {
				stop()
				delete(stops, addr)
			}
			g.unregister(addr)
			g.remove(addr)
		}

		select {
		case <-ctx.Done():
			return
		case <-g.reloaded:
		}
	}
}

// followName runs keep for the other addresses of a NameServer's name until ctx ends. An address that has left DNS is
// kept for as long as it answers, because its clients keep using it too.
func (g *Registrar) followName(ctx context.Context, name string) {
	stops := map[string]func(){}
	g.client.servers.Follow(ctx, name, func(reached string, others []string) {
		for addr, stop := range stops {
			if isGone := !slices.Contains(others, addr) && !g.isRegisteredAt(addr); isGone || addr == reached {
				stop()
				delete(stops, addr)
				g.remove(addr)
				g.changed() // a NameServer drops the member with the connection over which it registered last
			}
		}
		for _, addr := range others {
			if stops[addr] == nil {
				stops[addr] = g.start(ctx, addr)
			}
		}
	})
	for _, stop := range stops {
		stop()
	}
}

func (g *Registrar) isRegisteredAt(addr string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.states[addr] == "ok"
}

// start runs keep for one NameServer, and followName for one of the settings. stop returns when they have ended.
func (g *Registrar) start(ctx context.Context, addr string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	wake := g.add(addr)
	running.Go(func() { g.keep(ctx, addr, wake) })
	if g.options.UseTLS {
		running.Go(func() { g.tryCertificates(ctx, addr) })
	}
	if addr == resolve.NameOf(addr) {
		running.Go(func() { g.followName(ctx, addr) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func (g *Registrar) addresses() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(maps.Keys(g.wakes))
}

// add makes a NameServer known, unless it is, and returns what triggers a registration there.
func (g *Registrar) add(addr string) wait.Bell {
	g.barrier.tell(addr, 0)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.wakes[addr] == nil {
		g.wakes[addr], g.states[addr] = wait.NewBell(), NotRegisteredYet
	}
	return g.wakes[addr]
}

func (g *Registrar) remove(addr string) {
	g.barrier.forget(addr)
	g.Claims.note(addr, nil)
	g.mu.Lock()
	delete(g.wakes, addr)
	delete(g.states, addr)
	delete(g.withdrawnAt, addr)
	delete(g.listsAliases, addr)
	delete(g.lacksStatic, addr)
	g.mu.Unlock()
	g.client.transport.CloseAddr(addr)
}
