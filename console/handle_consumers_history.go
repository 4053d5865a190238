package console

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
)

const (
	// historyTTL is how long other members' histories are cached. Members take one sample a minute.
	historyTTL = time.Minute
	// historiesMax bounds the number of cached consumer groups.
	historiesMax = 64
)

// lagHistories caches the lag histories of the other members. A member has samples only since its own start.
type lagHistories struct {
	mu  sync.Mutex
	all map[string]*lagHistory // by broker group and consumer group
}

type lagHistory struct {
	fetched time.Time
	byNode  map[string][]broker.LagPoint // by node
}

// getLagHistory returns an empty history for an unknown consumer group.
func (h *consumerHandler) getLagHistory() http.HandlerFunc {
	return serveQuery(h.router, nil, func(i *broker.Inspector, r *http.Request) ([]broker.LagPoint, bool, error) {
		group, consumer := r.PathValue("group"), r.PathValue("consumer")
		//lint:ignore SA1019 this released route serves it
		seen := i.LagHistory(consumer)
		if r.URL.Query().Get("own") == "" {
			seen = mergeHistories(seen, h.peerHistories(r.Context(), h.peers.onBehalfOf(r), group, consumer), time.Now())
		}
		return seen, true, nil
	})
}

// peerHistories returns the other members' lag histories of a consumer group. A member's last response stays cached
// when the member goes down.
func (h *consumerHandler) peerHistories(ctx context.Context, as *Credentials, group, consumer string) [][]broker.LagPoint {
	known, due := h.histories.find(groupPath(group, consumer))
	var fetched map[string][]broker.LagPoint
	if due {
		fetched = h.fetchPeerHistories(ctx, as, group, consumer)
	}
	h.histories.mu.Lock()
	defer h.histories.mu.Unlock()
	maps.Copy(known.byNode, fetched)
	var all [][]broker.LagPoint
	for _, node := range slices.Sorted(maps.Keys(known.byNode)) { // a fixed order, so that the same member fills a gap each time
		all = append(all, known.byNode[node])
	}
	return all
}

// find returns the cache entry for a key, and whether the caller must refresh it.
func (p *lagHistories) find(key string) (known *lagHistory, due bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known = p.all[key]; known == nil {
		if len(p.all) >= historiesMax {
			clear(p.all)
		}
		known = &lagHistory{byNode: map[string][]broker.LagPoint{}}
		p.all[key] = known
	}
	if due = time.Since(known.fetched) > historyTTL; due {
		known.fetched = time.Now()
	}
	return known, due
}

// fetchPeerHistories queries all other members in parallel. A member that is too slow is left out until the next
// refresh.
func (h *consumerHandler) fetchPeerHistories(ctx context.Context, as *Credentials, group, consumer string) map[string][]broker.LagPoint {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), enrichTimeout) // fills the cache even if the caller has gone
	defer cancel()
	var mu sync.Mutex
	of := map[string][]broker.LagPoint{}
	var asking sync.WaitGroup
	for _, m := range h.local {
		st := m.Status()
		for i := range st.Raft.Members {
			node := nodeOf(string(st.Raft.Members[i].ID))
			admin := h.topology.adminOfMember(group, st.Raft.Members[i])
			if st.Name != group || node == st.Node || admin == "" {
				continue
			}
			asking.Go(func() {
				if points, err := fetchLagHistory(ctx, as.Client(admin), group, consumer); err == nil {
					mu.Lock()
					of[node] = points
					mu.Unlock()
				}
			})
		}
	}
	asking.Wait()
	return of
}

// fetchLagHistory returns one member's own samples, with their times converted to this node's clock.
func fetchLagHistory(ctx context.Context, c Client, group, consumer string) (all []broker.LagPoint, err error) {
	resp, err := sendRequest(ctx, c, http.MethodGet, groupPath(group, "consumers", consumer, "history")+"?own=1", nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if err := decodeResponse(c, resp, &all); err != nil {
		return nil, err
	}
	if there, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		if ahead := time.Until(there).Round(time.Second); ahead.Abs() > clockSlack {
			for i := range all {
				all[i].At = all[i].At.Add(-ahead)
			}
		}
	}
	return all, nil
}

// clockSlack is the clock difference that is ignored, because the Date header has a resolution of one second and takes
// time to arrive.
const clockSlack = 3 * time.Second

// mergeHistories fills the gaps in one member's lag history with samples of other members.
func mergeHistories(seen []broker.LagPoint, others [][]broker.LagPoint, now time.Time) []broker.LagPoint {
	for _, other := range others {
		all := slices.Clone(seen)
		for _, p := range other {
			if !hasSampleNear(seen, p.At, sampleInterval(p.At, now)/2) {
				all = append(all, p)
			}
		}
		slices.SortFunc(all, func(a, b broker.LagPoint) int { return a.At.Compare(b.At) })
		seen = all
	}
	return seen
}

// sampleInterval returns the distance between samples at a time: one minute in the last hour, 15 minutes before that.
func sampleInterval(at, now time.Time) time.Duration {
	if now.Sub(at) < time.Hour {
		return time.Minute
	}
	return 15 * time.Minute
}

// hasSampleNear reports whether a sample lies within near of a time.
func hasSampleNear(points []broker.LagPoint, at time.Time, near time.Duration) bool {
	next, _ := slices.BinarySearchFunc(points, at.Add(-near), func(p broker.LagPoint, t time.Time) int { return p.At.Compare(t) })
	return next < len(points) && points[next].At.Before(at.Add(near))
}
