package console

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// nameServerHandler serves the comparison of the NameServers' routes.
type nameServerHandler struct {
	local localMembers
	slots chan struct{}
	dial  func(ctx context.Context, address string) (net.Conn, error)
}

// NameServers are the routes of all NameServers, side by side.
type NameServers struct {
	Servers []NameServer `json:"servers"`
	Groups  []Routes     `json:"groups"`
}

// Routes has each NameServer's route of one broker group, in the order of NameServers.Servers.
type Routes struct {
	Group string  `json:"group"`
	Shown []Route `json:"shown"`
}

// Route is one NameServer's route of a broker group.
type Route struct {
	Leader    string   `json:"leader,omitempty"` // address for clients
	Followers []string `json:"followers,omitempty"`
	Queues    int32    `json:"queues,omitempty"` // write queues of the topic
	// Differs names the difference from the majority: silent, missing, leader, followers or queues.
	Differs string `json:"differs,omitempty"`
}

// nameServerQueriesMax limits the requests that query the NameServers at the same time.
const nameServerQueriesMax = 4

// getNameServers asks each NameServer for its route of a topic, or of all broker groups.
func (h *nameServerHandler) getNameServers(w http.ResponseWriter, r *http.Request) {
	select {
	case h.slots <- struct{}{}:
		defer func() { <-h.slots }()
	case <-r.Context().Done():
		return
	}

	seen := NameServers{Servers: h.local.registrations(), Groups: []Routes{}}
	c, err := client.New(client.Options{Dial: h.dial, Timeout: peerTimeout})
	if err != nil {
		reply(w, http.StatusInternalServerError, failure(err))
		return
	}
	defer c.Close()

	reported := make([]map[string]Route, len(seen.Servers))
	var asking sync.WaitGroup
	for i := range seen.Servers {
		asking.Go(func() {
			routes, err := routesAt(r.Context(), c, seen.Servers[i].Address, r.URL.Query().Get("topic"))
			if err != nil {
				seen.Servers[i].Error = rootCause(err).Error()
				return
			}
			reported[i] = routes
		})
	}
	asking.Wait()

	seen.compare(reported)
	reply(w, http.StatusOK, seen)
}

// routesAt are the routes of a topic at a NameServer by broker group; for "" those of all groups.
func routesAt(ctx context.Context, c *client.Client, address, topic string) (map[string]Route, error) {
	all := map[string]Route{}
	if topic == "" {
		resp, err := c.Invoke(ctx, address, protocol.CodeGetBrokerClusterInfo, nil, nil)
		if err != nil {
			return nil, err
		}
		var info protocol.ClusterInfo
		err = info.Decode(resp.Body)
		for name, b := range info.BrokerAddrTable {
			all[name] = routeOf(b.BrokerAddrs)
		}
		return all, err
	}

	resp, err := c.Invoke(ctx, address, protocol.CodeGetRouteInfoByTopic, &protocol.TopicHeader{Topic: topic}, nil, protocol.TopicNotExist)
	if err != nil || resp.Code == protocol.TopicNotExist {
		return all, err
	}
	var data protocol.TopicRouteData
	err = data.Decode(resp.Body)
	data.DropDoors()

	for _, b := range data.BrokerDatas {
		all[b.BrokerName] = routeOf(b.BrokerAddrs)
	}
	for _, q := range data.QueueDatas {
		one := all[q.BrokerName]
		one.Queues = q.WriteQueueNums
		all[q.BrokerName] = one
	}
	return all, err
}

func routeOf(addresses map[int64]string) Route {
	var r Route
	for id, address := range addresses {
		if id == 0 {
			r.Leader = address
		} else {
			r.Followers = append(r.Followers, address)
		}
	}
	slices.Sort(r.Followers)
	return r
}

// compare fills Groups, and marks the routes that differ from the majority. reported has nil for a NameServer that did
// not answer.
func (n *NameServers) compare(reported []map[string]Route) {
	var groups []string
	for _, t := range reported {
		groups = slices.AppendSeq(groups, maps.Keys(t))
	}
	slices.Sort(groups)
	for _, group := range slices.Compact(groups) {
		row, usual := Routes{Group: group}, majorityRoute(group, reported)
		for _, t := range reported {
			r, knows := t[group]
			r.Differs = r.differs(&usual, t != nil, knows)
			row.Shown = append(row.Shown, r)
		}
		n.Groups = append(n.Groups, row)
	}
}

// majorityRoute returns the route of a broker group that most NameServers report. The first one wins a tie.
func majorityRoute(group string, reported []map[string]Route) (usual Route) {
	most := 0
	for _, t := range reported {
		r, knows := t[group]
		if !knows {
			continue
		}
		same := 0
		for _, other := range reported {
			if o, knows := other[group]; knows && o.differs(&r, true, true) == "" {
				same++
			}
		}
		if same > most {
			most, usual = same, r
		}
	}
	return usual
}

func (r *Route) differs(usual *Route, answers, knows bool) string {
	switch {
	case !answers:
		return "silent"
	case !knows:
		return "missing"
	case r.Leader != usual.Leader:
		return "leader"
	case !slices.Equal(r.Followers, usual.Followers):
		return "followers"
	case r.Queues != usual.Queues:
		return "queues"
	}
	return ""
}

// rootCause returns the innermost wrapped error.
func rootCause(err error) error {
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
		err = next
	}
	return err
}
