package console

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// registrations returns the NameServers of the local members, with the result of each registration.
func (l localMembers) registrations() []NameServer {
	at := map[string]map[string]string{}
	for _, m := range l {
		st := m.Status()
		for address, result := range st.NameServers {
			if at[address] == nil {
				at[address] = map[string]string{}
			}
			at[address][st.Name] = result
		}
	}
	all := []NameServer{}
	for _, address := range slices.Sorted(maps.Keys(at)) {
		all = append(all, NameServer{Address: address, Registered: at[address]})
	}
	return all
}

// lookupLeaders returns the leader addresses of a cluster's broker groups, merged from all NameServers that answer. One
// NameServer is not enough: it lacks broker groups after a restart, and names a former leader if the new one cannot
// reach it.
func (l localMembers) lookupLeaders(ctx context.Context, c *client.Client) (map[string][]string, error) {
	answers, err := askNameServers(ctx, l.registrations(), func(ctx context.Context, server string) (info protocol.ClusterInfo, err error) {
		resp, err := c.Invoke(ctx, server, protocol.CodeGetBrokerClusterInfo, nil, nil)
		if err == nil {
			err = info.Decode(resp.Body)
		}
		return info, err
	})
	at, cluster := map[string][]string{}, l.cluster()
	for _, info := range answers {
		for group, b := range info.BrokerAddrTable {
			if b.Cluster != cluster && cluster != "" {
				continue
			}
			known := at[group]
			if leader := b.BrokerAddrs[0]; leader != "" && !slices.Contains(known, leader) {
				known = append(known, leader)
			}
			at[group] = known
		}
	}
	return at, err
}

// lookupTimeout limits the wait for the first NameServer to answer.
const lookupTimeout = 30 * time.Second

// askNameServers queries all NameServers in parallel, and fails if none answers within lookupTimeout. Given one answer,
// it waits until peerTimeout for those at which a local member is registered. It waits for the others only until one of
// those has answered, because their machines may be down.
func askNameServers[T any](ctx context.Context, servers []NameServer, ask func(ctx context.Context, server string) (T, error)) (answers []T, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	soon := time.Now().Add(peerTimeout)

	var mu sync.Mutex
	var registered, others sync.WaitGroup
	var failed []error
	enough := false
	for _, server := range servers {
		asking := &others
		if slices.Contains(slices.Collect(maps.Values(server.Registered)), "ok") {
			asking = &registered
		}
		asking.Go(func() {
			answer, err := ask(ctx, server.Address)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, err)
				return
			}
			time.AfterFunc(time.Until(soon), cancel)
			answers = append(answers, answer)
			if asking == &registered {
				enough = true
			}
		})
	}

	registered.Wait()
	if enough {
		cancel()
	}
	others.Wait()
	if len(answers) == 0 {
		return nil, errors.Join(failed...)
	}
	return answers, nil
}
