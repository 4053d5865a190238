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

// view is what one NameServer knows.
type view struct {
	leaders addresses
	members int // of all broker groups
}

// askNameServers asks all NameServers at once where the broker groups are. One is not enough: if it is cut off from the
// brokers, it keeps answering, first with the old leaders and then with none. It also knows fewer members, which
// decides a tie.
func askNameServers(c *client.Client) (addresses, error) {
	views, err := AskAll(c.NameServers(),
		func(server string) (view, error) { return askNameServer(c, server) },
		func(v view) bool { return len(v.leaders) > 0 })
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(views, func(a, b view) int { return b.members - a.members })
	var answers []addresses
	for _, v := range views {
		answers = append(answers, v.leaders)
	}
	return mostNamed(answers), nil
}

// AskAll asks all NameServers at once, and returns at least one answer or an error. After a useful answer, it waits for
// the others only briefly. ask must have a time limit, and may still run when AskAll returns.
func AskAll[T any](servers []string, ask func(server string) (T, error), isUseful func(T) bool) ([]T, error) {
	type result struct {
		answer T
		err    error
	}
	results := make(chan result, len(servers))
	for _, server := range servers {
		go func() {
			answer, err := ask(server)
			results <- result{answer, err}
		}()
	}

	var answers []T
	var failures []error
	var timeout <-chan time.Time
	for range servers {
		select {
		case <-timeout:
			return answers, nil
		case r := <-results:
			if r.err != nil {
				failures = append(failures, r.err)
			} else {
				answers = append(answers, r.answer)
			}
		}
		switch {
		case !slices.ContainsFunc(answers, isUseful):
		case 2*(len(answers)+len(failures)) < len(servers):
			timeout = time.After(firstHalfWait)
		default:
			timeout = time.After(LaterAnswersWait)
		}
	}

	if len(answers) == 0 {
		return nil, fmt.Errorf("%w: %w", client.ErrNoNameServer, errors.Join(failures...))
	}
	return answers, nil
}

// askNameServer returns within the client's timeout.
func askNameServer(c *client.Client, server string) (view, error) {
	resp, err := c.Invoke(context.Background(), server, protocol.CodeGetBrokerClusterInfo, nil, nil)
	if err != nil {
		return view{}, err
	}
	var info protocol.ClusterInfo
	if err := info.Decode(resp.Body); err != nil {
		return view{}, fmt.Errorf("the brokers of NameServer %s: %w", server, err)
	}
	answer := view{leaders: addresses{}}
	for name, group := range info.BrokerAddrTable {
		if members := group.BrokerAddrs; len(members) > 0 {
			answer.leaders[name] = members[slices.Min(slices.Collect(maps.Keys(members)))]
			answer.members += len(members)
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
