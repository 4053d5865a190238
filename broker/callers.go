package broker

import (
	"slices"
	"strings"

	lru "github.com/hashicorp/golang-lru"
)

// askers are the clients that have lately sent requests to other clients through this leader.
type askers struct{ ids *lru.Cache }

// askersMax is how many are remembered.
const askersMax = 8192

func newAskers() askers {
	ids, _ := lru.New(askersMax)
	return askers{ids}
}

func (a askers) note(clientID string) {
	if len(clientID) <= clientIDMax {
		a.ids.Add(strings.Clone(clientID), nil)
	}
}

func (a askers) has(clientID string) bool { return a.ids.Contains(clientID) }

// callers has the connections of producers by client id: a reply names the client that waits for it. It is guarded by clients.mu.
type callers map[string][]*channel

func (c callers) enter(ch *channel) {
	for i, known := range c[ch.clientID] {
		if known.conn.ID() == ch.conn.ID() {
			c[ch.clientID][i] = ch
			return
		}
	}
	c[ch.clientID] = append(c[ch.clientID], ch)
}

func (c callers) leave(ch *channel) {
	rest := slices.DeleteFunc(c[ch.clientID], func(known *channel) bool { return known.conn.ID() == ch.conn.ID() })
	if c[ch.clientID] = rest; len(rest) == 0 {
		delete(c, ch.clientID)
	}
}

// caller returns the shortest way to a producer, of several the one that was heard of last.
func (c *clients) caller(clientID string) (channel, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var best *channel
	for _, ch := range c.callers[clientID] {
		if best == nil || ch.rank() < best.rank() || ch.rank() == best.rank() && ch.seen.After(best.seen) {
			best = ch
		}
	}
	if best == nil {
		return channel{}, false
	}
	return *best, true
}
