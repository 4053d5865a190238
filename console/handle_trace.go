package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/eventtext"
	"github.com/raftmq/raftmq/internal/admin/msgtrace"
)

func findCopies(i *broker.Inspector, r *http.Request, q msgtrace.Query) msgtrace.Copies {
	return i.FindCopies(r.Context(), q, msgtrace.Viewer{
		ReadsTopic: callerOf(r).readsTopic,
		KnowsGroup: callerOf(r).knowsGroup,
	})
}

func (h *messageHandler) getCopies() http.HandlerFunc {
	return serveQuery(h.router, nil, func(i *broker.Inspector, r *http.Request) (msgtrace.Copies, bool, error) {
		v := r.URL.Query()
		since, err := parseTime(v.Get("since"))
		if err != nil {
			return msgtrace.Copies{}, false, badParameter{"since", err}
		}
		q := msgtrace.Query{
			Key:     v.Get("key"),
			ID:      v.Get("id"),
			Topic:   v.Get("topic"),
			Since:   max(0, since.UnixMilli()),
			Archive: v.Get("archive") == "true",
		}
		return findCopies(i, r, q), true, nil
	})
}

// traceSource reads a local member of a broker group, or else asks a node that has one, which authorizes the caller.
func (h *messageHandler) traceSource(r *http.Request, group string) msgtrace.Source {
	return msgtrace.Source{
		Broker: group,
		Copies: func(ctx context.Context, q msgtrace.Query) (found msgtrace.Copies, err error) {
			if m := h.local.recovered(group); m != nil {
				return findCopies(m.Inspector(), r, q), nil
			}
			v := url.Values{
				"key":     {q.Key},
				"id":      {q.ID},
				"topic":   {q.Topic},
				"since":   {strconv.FormatInt(q.Since, 10)},
				"archive": {strconv.FormatBool(q.Archive)},
			}
			err = h.router.peers.getFromGroup(ctx, r, group, groupPath(group, "copies")+"?"+v.Encode(), &found)
			return found, err
		},
	}
}

func (h *messageHandler) getTrace(w http.ResponseWriter, r *http.Request) {
	var sources []msgtrace.Source
	for _, group := range h.router.topology.groups() {
		sources = append(sources, h.traceSource(r, group))
	}
	switch found, err := msgtrace.Find(r.Context(), sources, r.PathValue("message"), r.URL.Query().Get("topic")); {
	case errors.Is(err, msgtrace.ErrNotFound):
		reply(w, http.StatusNotFound, failure(errNoMessage))
	case err != nil:
		reply(w, http.StatusBadGateway, failure(err))
	default:
		reply(w, http.StatusOK, found)
	}
}

// redelivery is the body of POST /v1/consumers/{consumer}/redeliver.
type redelivery struct {
	Message string `json:"message"` // an id, or a key that only one message has
	Topic   string `json:"topic,omitempty"`
}

func (h *messageHandler) redeliver(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, asked redelivery) (msgtrace.Origin, error) {
	group := r.PathValue("consumer")
	m, err := msgtrace.Redelivery{
		Key:     asked.Message,
		Topic:   asked.Topic,
		Group:   group,
		Timeout: readTimeout,
	}.Run(ctx, o.client)
	if errors.Is(err, msgtrace.ErrRefused) || errors.Is(err, msgtrace.ErrNotFound) {
		return m, badParameter{"message", err}
	}
	if o.track(err) == nil {
		h.local.auditMessages(r, i, o, eventtext.Redeliver, "Topic:"+m.Topic+" Group:"+group, "id="+m.ID)
	}
	return m, err
}
