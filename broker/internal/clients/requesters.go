package clients

import (
	"net/netip"
	"slices"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"
)

// Requesters remembers the clients that recently sent request-reply messages through this leader. It is safe for
// concurrent use.
type Requesters struct{ ids *lru.Cache[string, struct{}] }

// requestersMax is how many client ids are remembered. The least recently added is evicted first.
const requestersMax = 8192

func newRequesters() Requesters {
	ids, _ := lru.New[string, struct{}](requestersMax)
	return Requesters{ids}
}

// Add remembers a client id. It ignores ids longer than IDMax.
func (r Requesters) Add(clientID string) {
	if len(clientID) <= IDMax {
		r.ids.Add(strings.Clone(clientID), struct{}{})
	}
}

// Has reports whether a client id is remembered.
func (r Requesters) Has(clientID string) bool { return r.ids.Contains(clientID) }

// producerIndex holds the producer connections by client id, in order of arrival, because a reply message names its
// recipient by client id. Clients of different users may have the same id. It is guarded by table.mu.
type producerIndex map[string][]*Client

func (c producerIndex) add(ch *Client) {
	for i, known := range c[ch.ClientID] {
		if known.Conn.ID() == ch.Conn.ID() {
			c[ch.ClientID][i] = ch
			return
		}
	}
	c[ch.ClientID] = append(c[ch.ClientID], ch)
}

func (c producerIndex) remove(ch *Client) {
	rest := slices.DeleteFunc(c[ch.ClientID], func(known *Client) bool { return known.Conn.ID() == ch.Conn.ID() })
	c[ch.ClientID] = rest
	if len(rest) == 0 {
		delete(c, ch.ClientID)
	}
}

// WithClientID returns the producer connections that have a client id, in order of arrival.
func (c Producers) WithClientID(clientID string) []Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]Client, len(c.producersByID[clientID]))
	for i, ch := range c.producersByID[clientID] {
		all[i] = *ch
	}
	return all
}

// AddressOf returns the IP address of the user's producer with a client id, or the zero address if it is not connected.
func (c Producers) AddressOf(clientID, user string) netip.Addr {
	for _, ch := range c.WithClientID(clientID) {
		if ch.Account.UserName() == user {
			return ch.Conn.RemoteAddr().Addr()
		}
	}
	return netip.Addr{}
}
