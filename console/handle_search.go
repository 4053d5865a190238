package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
)

// Matches has the names that contain a text.
type Matches struct {
	Topics    []string `json:"topics"`
	Consumers []string `json:"consumers"`
}

// matchesMax is the number of names of each kind in a response.
const matchesMax = 10

// searchHandler finds topics and consumer groups by a part of their name.
type searchHandler struct {
	local  localMembers
	router *router
}

func (h *searchHandler) getMatches() http.HandlerFunc {
	return serveQuery(h.router, nil, func(_ *broker.Inspector, r *http.Request) (Matches, bool, error) {
		st := h.local.state(r.PathValue("group"))
		c := callerOf(r)
		text := r.URL.Query().Get("q")
		topics, _ := st.Topics()
		groups, _ := st.Groups()
		topicNames, groupNames := make([]string, len(topics)), make([]string, len(groups))
		for n, t := range topics {
			topicNames[n] = t.Name
		}
		for n, g := range groups {
			groupNames[n] = g.Name
		}
		listsTopics := c.may(clusterResource, access.Get|access.List) == nil
		return Matches{
			Topics:    bestMatches(topicNames, text, func(name string) bool { return listsTopics || c.readsTopic(name) }),
			Consumers: bestMatches(groupNames, text, c.seesGroup),
		}, true, nil
	})
}

// bestMatches returns the visible names that contain a text, ignoring case. Names that begin with it come first, and
// shorter names before longer ones.
func bestMatches(names []string, text string, visible func(string) bool) []string {
	text = strings.ToLower(text)
	var prefixed, others []string
	for _, name := range names {
		switch at := strings.Index(strings.ToLower(name), text); {
		case at < 0 || !visible(name):
		case at == 0:
			prefixed = append(prefixed, name)
		default:
			others = append(others, name)
		}
	}
	best := []string{}
	for _, part := range [][]string{prefixed, others} {
		slices.SortStableFunc(part, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
		best = append(best, part[:min(len(part), matchesMax-len(best))]...)
	}
	return best
}
