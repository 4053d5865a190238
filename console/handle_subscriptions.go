package console

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin"
)

// unsubscribe deletes a subscription with its offsets, as raftmq group unsubscribe does.
func (h *consumerHandler) unsubscribe(r *http.Request, _ struct{}) (change, error) {
	name, err := changeableConsumer(r)
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Has("groups") {
		return nil, badParameter{"groups", say("unsubscribe_everywhere", "a subscription can only be deleted in all broker groups")}
	}

	topic := r.PathValue("topic")
	_, lookupErr := h.leaders.applyAsTenant(r, func(ctx context.Context, in targets) admin.Results {
		_, err = in.CheckUnsubscribe(ctx, name, topic)
		return nil
	})
	switch {
	case errors.Is(err, admin.ErrInUse):
		return nil, badParameter{"topic", say("still_subscribed", "connected consumers still subscribe to {topic}; stop them first", "topic", topic)}
	case errors.Is(err, admin.ErrNotSubscribed), errors.Is(err, admin.ErrNotRecorded):
		return nil, badParameter{"topic", err}
	}

	return func(ctx context.Context, in targets) admin.Results {
		return in.Change(ctx, func(ctx context.Context, leader admin.Leader) error {
			if err != nil { // the check has failed, so nothing is changed
				return err
			}
			if err := admin.Unsubscribe(name, topic)(ctx, leader); err != nil {
				return err
			}
			awaitApplied(ctx, in.inspector(leader.Name), func(i *broker.Inspector) bool {
				c := i.Consumer(name)
				return c == nil || !slices.ContainsFunc(c.Recorded, func(s admin.Subscription) bool { return s.Topic == topic && s.Status != "active" })
			})
			return nil
		})
	}, lookupErr
}
