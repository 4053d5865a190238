package brokers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Once a NameServer has named a broker, a look-up waits for the others only briefly.
const (
	firstHalfWait    = 250 * time.Millisecond // for each response until half of them have responded
	LaterAnswersWait = 50 * time.Millisecond  // for each further one
)

// addresses maps the name of a broker group to the address of its leader. Without a leader, the member with the lowest
// id stands for its group, because it forwards requests.
type addresses map[string]string

// askNameServers asks all NameServers at once where the broker groups are. One is not enough: if it is cut off from the
// brokers, it keeps answering, first with the old leaders and then with none.
func askNameServers(c *client.Client) (addresses, error) {
	type result struct {
		answer addresses
		err    error
	}
	servers := c.NameServers()
	results := make(chan result, len(servers))
	for _, server := range servers {
		go func() {
			answer, err := askNameServer(c, server)
			results <- result{answer, err}
		}()
	}

	var answers []addresses
	var failures []error
	var timeout <-chan time.Time
	for range servers {
		select {
		case <-timeout:
			return mostNamed(answers), nil
		case r := <-results:
			if r.err != nil {
				failures = append(failures, r.err)
			} else {
				answers = append(answers, r.answer)
			}
		}
		switch {
		case !slices.ContainsFunc(answers, func(a addresses) bool { return len(a) > 0 }):
		case 2*(len(answers)+len(failures)) < len(servers):
			timeout = time.After(firstHalfWait)
		default:
			timeout = time.After(LaterAnswersWait)
		}
	}

	if len(answers) == 0 {
		return nil, fmt.Errorf("%w: %w", client.ErrNoNameServer, errors.Join(failures...))
	}
	return mostNamed(answers), nil
}

// askNameServer returns within the client's timeout.
func askNameServer(c *client.Client, server string) (addresses, error) {
	resp, err := c.Invoke(context.Background(), server, protocol.CodeGetBrokerClusterInfo, nil, nil)
	if err != nil {
		return nil, err
	}
	var info protocol.ClusterInfo
	if err := info.Decode(resp.Body); err != nil {
		return nil, fmt.Errorf("the brokers of NameServer %s: %w", server, err)
	}
	answer := addresses{}
	for name, group := range info.BrokerAddrTable {
		if members := group.BrokerAddrs; len(members) > 0 {
			answer[name] = members[slices.Min(slices.Collect(maps.Keys(members)))]
		}
	}
	return answer, nil
}

// mostNamed returns, for each broker group, the address that most answers have. In a tie, the earlier answers win.
func mostNamed(answers []addresses) addresses {
	chosen, votes := addresses{}, map[remoteMember]int{}
	for _, answer := range answers {
		for name, address := range answer {
			candidate := remoteMember{name, address}
			votes[candidate]++
			if votes[candidate] > votes[remoteMember{name, chosen[name]}] {
				chosen[name] = address
			}
		}
	}
	return chosen
}
