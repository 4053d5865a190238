package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
)

// lightQueueHandler serves the lite topics and light queues of a parent topic. Every response is one page, however many
// there are.
type lightQueueHandler struct {
	local    localMembers
	topology *topology
	peers    *peers
	router   *router
}

var errNoLightQueue = say("no_light_queue", "this topic has no lite topic or light queue of this name")

// lightRequest returns the request of package lightadmin for a path that names a topic or one of its light queues.
func lightRequest(r *http.Request) (lightadmin.Request, error) {
	q := r.URL.Query()
	req := lightadmin.Request{Topic: r.PathValue("topic"), Prefix: q.Get("prefix"), After: q.Get("after")}
	if queue := r.PathValue("queue"); queue != "" {
		req.Topic = queue
	}
	var err error
	if req.Limit, err = parseNumber(q.Get("limit"), lightadmin.LimitDefault); err != nil || req.Limit < 1 || req.Limit > lightadmin.LimitMax {
		return req, badParameter{"limit", say("bad_limit", "use a number from 1 to {max}", "max", strconv.Itoa(lightadmin.LimitMax))}
	}
	return req, nil
}

func (h *lightQueueHandler) list() http.HandlerFunc {
	return serveQuery(h.router, errNoTopic, func(i *broker.Inspector, r *http.Request) (page lightadmin.Page, found bool, err error) {
		req, err := lightRequest(r)
		if err == nil {
			page, found = i.LightQueues.List(req)
		}
		return page, found, err
	})
}

func (h *lightQueueHandler) describe() http.HandlerFunc {
	return serveQuery(h.router, errNoLightQueue, func(i *broker.Inspector, r *http.Request) (d lightadmin.Details, found bool, err error) {
		req, err := lightRequest(r)
		if err == nil {
			d, found = describeLightQueue(i, r, req)
		}
		return d, found, err
	})
}

// describeLightQueue finds only a queue of the topic in the path, for which the caller's permission has been checked.
func describeLightQueue(i *broker.Inspector, r *http.Request, req lightadmin.Request) (lightadmin.Details, bool) {
	d, found := i.LightQueues.Describe(req, callerOf(r).knowsGroup)
	return d, found && d.Parent == r.PathValue("topic")
}

func (h *lightQueueHandler) listAll(w http.ResponseWriter, r *http.Request) {
	serveMerged(h, w, r, errNoTopic, lightadmin.ListAll)
}

func (h *lightQueueHandler) describeAll(w http.ResponseWriter, r *http.Request) {
	serveMerged(h, w, r, errNoLightQueue, lightadmin.DescribeAll)
}

// serveMerged answers for the broker groups of ?groups=, or for all.
func serveMerged[T any](h *lightQueueHandler, w http.ResponseWriter, r *http.Request, missing error,
	merge func(context.Context, []lightadmin.Source, lightadmin.Request) (T, error)) {
	req, err := lightRequest(r)
	if err != nil {
		reply(w, http.StatusBadRequest, failure(err))
		return
	}
	groups, wanted := h.topology.groups(), splitList(r.URL.Query().Get("groups"))
	for _, name := range wanted {
		if !slices.Contains(groups, name) {
			reply(w, http.StatusBadRequest, failure(badParameter{"groups", say("no_group", "there is no broker group {group}", "group", name)}))
			return
		}
	}
	var sources []lightadmin.Source
	for _, group := range groups {
		if len(wanted) == 0 || slices.Contains(wanted, group) {
			sources = append(sources, h.source(r, group))
		}
	}
	switch answer, err := merge(r.Context(), sources, req); {
	case errors.Is(err, lightadmin.ErrNotFound):
		reply(w, http.StatusNotFound, failure(missing))
	case err != nil:
		reply(w, http.StatusBadGateway, failure(err))
	default:
		reply(w, http.StatusOK, answer)
	}
}

// source reads a local member of a broker group, or else asks a node that has one, which authorizes the caller again.
func (h *lightQueueHandler) source(r *http.Request, group string) lightadmin.Source {
	var i *broker.Inspector
	if m := h.local.recovered(group); m != nil {
		i = m.Inspector()
	}
	return lightadmin.Source{
		Broker: group,
		List: func(ctx context.Context, req lightadmin.Request) (page lightadmin.Page, err error) {
			if i != nil {
				return orNotFound(i.LightQueues.List(req))
			}
			err = h.askPeer(ctx, r, group, req, &page)
			return page, err
		},
		Describe: func(ctx context.Context, req lightadmin.Request) (d lightadmin.Details, err error) {
			if i != nil {
				return orNotFound(describeLightQueue(i, r, req))
			}
			err = h.askPeer(ctx, r, group, req, &d)
			return d, err
		},
	}
}

func orNotFound[T any](answer T, found bool) (T, error) {
	if !found {
		return answer, lightadmin.ErrNotFound
	}
	return answer, nil
}

func (h *lightQueueHandler) askPeer(ctx context.Context, r *http.Request, group string, req lightadmin.Request, answer any) error {
	path := groupPath(group, "topics", r.PathValue("topic"), "light-queues")
	if queue := r.PathValue("queue"); queue != "" {
		path += "/" + url.PathEscape(queue)
	}
	query := url.Values{"prefix": {req.Prefix}, "after": {req.After}, "limit": {strconv.Itoa(req.Limit)}}
	err := h.peers.getFromGroup(ctx, r, group, path+"?"+query.Encode(), answer)
	// Another 404 comes from a node of an earlier release, or from one that has no member of the broker group any more.
	if refused, ok := errors.AsType[*RefusedError](err); ok && refused.Sentence != nil &&
		(refused.Sentence.Kind == errNoTopic.Kind || refused.Sentence.Kind == errNoLightQueue.Kind) {
		return lightadmin.ErrNotFound
	}
	return err
}
