package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// summaryHandler serves the few figures that the overview needs of all topics and consumer groups, so that it need not
// load their lists.
type summaryHandler struct {
	local     localMembers
	topology  *topology
	peers     *peers
	recorders recorders
}

// summary counts the topics and consumer groups that the caller may see, without those of the system. Rates and lag are
// those of the newest sample.
type summary struct {
	Topics        int             `json:"topics"`
	Consumers     int             `json:"consumers"`
	Lag           int64           `json:"lag"`
	BusiestTopics []topicTotal    `json:"busiest_topics"`
	LargestLag    []consumerTotal `json:"largest_lag"`
	Missing       []string        `json:"missing,omitempty"` // broker groups that did not answer, and are left out
}

// summaryRows is the length of the lists in a summary.
const summaryRows = 5

// topicTotal has the fields of Topic that can be summed over broker groups.
type topicTotal struct {
	Name     string  `json:"name"`
	System   bool    `json:"system,omitempty"`
	Messages int64   `json:"messages"`
	RateIn   float32 `json:"rate_in"`
	RateOut  float32 `json:"rate_out"`
}

// consumerTotal has the fields of ConsumerGroup that can be combined over broker groups.
type consumerTotal struct {
	Name        string         `json:"name"`
	System      bool           `json:"system,omitempty"`
	Enabled     bool           `json:"enabled"`               // in all of them
	Contradicts bool           `json:"contradicts,omitempty"` // in any
	Clients     int            `json:"clients"`               // the most in one, because a client connects to several
	Lag         int64          `json:"lag"`
	LagSeconds  int64          `json:"lag_seconds,omitempty"` // the most in one
	Retries     int64          `json:"retries"`
	Backlog     offset.Backlog `json:"backlog"`
	RateOut     float32        `json:"rate_out"`
}

// groupTotals are the topics and consumer groups of one broker group.
type groupTotals struct {
	topics    []topicTotal
	consumers []consumerTotal
	missing   bool
}

// getSummary answers for the broker group of the path, or for all of them.
func (h *summaryHandler) getSummary(w http.ResponseWriter, r *http.Request) {
	groups := h.topology.groups()
	if group := r.PathValue("group"); group != "" {
		if !slices.Contains(groups, group) {
			reply(w, http.StatusNotFound, failure(say("no_group", "there is no broker group {group}", "group", group)))
			return
		}
		groups = []string{group}
	}
	parts := make([]groupTotals, len(groups))
	var asking sync.WaitGroup
	for n, group := range groups {
		if m := h.local.recovered(group); m != nil {
			parts[n] = h.localTotals(m, callerOf(r))
		} else {
			asking.Go(func() { parts[n] = h.remoteTotals(r, group) })
		}
	}
	asking.Wait()
	reply(w, http.StatusOK, sumGroups(groups, parts))
}

func (h *summaryHandler) localTotals(m Member, c *caller) (all groupTotals) {
	st, status := m.State(), m.Status()
	latest := h.recorders[status.Name].Latest()
	for _, t := range listTopics(m, latest, c, false) {
		all.topics = append(all.topics, topicTotal{Name: t.Name, Messages: t.Messages, RateIn: t.RateIn, RateOut: t.RateOut})
	}
	groups, _ := st.Groups()
	samples := latest.Consumers
	for _, g := range groups {
		if message.IsSystemGroup(g.Name) || !c.seesGroup(g.Name) {
			continue
		}
		for len(samples) > 0 && samples[0].Name < g.Name { // both are sorted by name
			samples = samples[1:]
		}
		total := consumerTotal{Name: g.Name, Enabled: g.ConsumeEnable, RateOut: roundRate(latest.Consumer(g.Name).Out)}
		if len(samples) > 0 && samples[0].Name == g.Name {
			total.Contradicts = samples[0].Contradicts
			total.Clients = samples[0].Clients
			total.Retries = samples[0].Retries
			total.Backlog = samples[0].Backlog
			for _, p := range samples[0].Topics {
				total.Lag += p.Lag
				if p.Lag > 0 && !p.Oldest.IsZero() {
					total.LagSeconds = max(total.LagSeconds, int64(time.Since(p.Oldest).Seconds()))
				}
			}
		}
		all.consumers = append(all.consumers, total)
	}
	return all
}

// remoteTotals reads the whole lists of a broker group on other nodes, because the largest sums need not be among the
// largest of any broker group.
func (h *summaryHandler) remoteTotals(r *http.Request, group string) (all groupTotals) {
	at := h.peers.adminOfGroup(r, group)
	ctx, cancel := context.WithTimeout(r.Context(), peerTimeout)
	defer cancel()
	port := h.peers.onBehalfOf(r).Client(at)
	if at == "" || port.call(ctx, http.MethodGet, groupPath(group, "topics"), nil, &all.topics) != nil ||
		port.call(ctx, http.MethodGet, groupPath(group, "consumers"), nil, &all.consumers) != nil {
		return groupTotals{missing: true}
	}
	all.topics = slices.DeleteFunc(all.topics, func(t topicTotal) bool { return t.System })
	all.consumers = slices.DeleteFunc(all.consumers, func(c consumerTotal) bool { return c.System })
	return all
}

func sumGroups(groups []string, parts []groupTotals) (s summary) {
	topics, consumers := []topicTotal{}, []consumerTotal{}
	for n, part := range parts {
		topics, consumers = append(topics, part.topics...), append(consumers, part.consumers...)
		if part.missing {
			s.Missing = append(s.Missing, groups[n])
		}
	}

	topics = mergeByName(topics, func(t *topicTotal) string { return t.Name }, func(sum, t *topicTotal) {
		sum.Messages += t.Messages
		sum.RateIn += t.RateIn
		sum.RateOut += t.RateOut
	})
	consumers = mergeByName(consumers, func(c *consumerTotal) string { return c.Name }, func(sum, c *consumerTotal) {
		sum.Enabled = sum.Enabled && c.Enabled
		sum.Contradicts = sum.Contradicts || c.Contradicts
		sum.Clients = max(sum.Clients, c.Clients)
		sum.Backlog = sum.Backlog.Plus(c.Backlog)
		sum.Lag += c.Lag
		sum.LagSeconds = max(sum.LagSeconds, c.LagSeconds)
		sum.Retries += c.Retries
		sum.RateOut += c.RateOut
	})
	slices.SortFunc(topics, func(a, b topicTotal) int {
		return cmp.Or(cmp.Compare(b.RateIn, a.RateIn), cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Name, b.Name))
	})
	slices.SortFunc(consumers, func(a, b consumerTotal) int {
		return cmp.Or(cmp.Compare(max(b.Backlog.Total(), b.Lag+b.Retries), max(a.Backlog.Total(), a.Lag+a.Retries)), cmp.Compare(a.Name, b.Name))
	})

	for _, c := range consumers {
		s.Lag += c.Lag
	}
	s.Topics, s.BusiestTopics = len(topics), topics[:min(len(topics), summaryRows)]
	s.Consumers, s.LargestLag = len(consumers), consumers[:min(len(consumers), summaryRows)]
	return s
}

// mergeByName adds each row to the first one with its name, in place.
func mergeByName[T any](rows []T, name func(*T) string, add func(sum, row *T)) []T {
	merged, index := rows[:0], make(map[string]int, len(rows))
	for i := range rows {
		if at, seen := index[name(&rows[i])]; seen {
			add(&merged[at], &rows[i])
		} else {
			index[name(&rows[i])], merged = len(merged), append(merged, rows[i])
		}
	}
	return merged
}
