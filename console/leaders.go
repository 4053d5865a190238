package console

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// leaders are where the broker groups of a cluster are led, as all NameServers tell that answer: one that has just started lacks groups, and one that a leader does
// not reach names the former one.
func leaders(ctx context.Context, c *client.Client, cluster string) (map[string][]string, error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	var failed []error
	at, servers := map[string][]string{}, c.NameServers()
	for _, server := range servers {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, lookTimeout)
			defer cancel()
			resp, err := c.Invoke(ctx, server, protocol.CodeGetBrokerClusterInfo, nil, nil)
			var info protocol.ClusterInfo
			if err == nil {
				err = info.Decode(resp.Body)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, err)
				return
			}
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
		})
	}
	asking.Wait()
	if len(failed) == len(servers) {
		return nil, errors.Join(failed...)
	}
	return at, nil
}
