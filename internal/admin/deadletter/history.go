package deadletter

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/remoting/message"
)

// Listed is a dead letter with the places to which it was resent.
type Listed struct {
	Letter
	Resent        []string `json:"resent,omitempty"`         // "group", "topic" or both
	ResentUnknown bool     `json:"resent_unknown,omitempty"` // one of these places could not be searched
}

// History finds out which dead letters were resent, by searching for their copies as a Resender does.
type History struct {
	Reader Reader
	failed sync.Map // topic → error; a topic whose search has failed is not searched again
}

// List returns the dead letters in the same order. A failed search does not fail the listing, since a user may be
// allowed to read only the dead letters.
func (h *History) List(ctx context.Context, all []Found) []Listed {
	listed := make([]Listed, len(all))
	var g errgroup.Group
	g.SetLimit(resendAtOnce)
	for i := range all {
		l := &listed[i]
		l.Letter = all[i].Letter
		g.Go(func() error {
			h.search(ctx, &all[i], l, "group", message.RetryTopic(h.Reader.Group))
			if l.Topic != "" {
				h.search(ctx, &all[i], l, "topic", l.Topic)
			}
			return nil
		})
	}
	g.Wait()
	return listed
}

func (h *History) search(ctx context.Context, f *Found, l *Listed, place, topic string) {
	if _, failed := h.failed.Load(topic); failed {
		l.ResentUnknown = true
		return
	}
	s := Resender{Reader: h.Reader}
	sent, err := s.wasSent(ctx, topic, f)
	switch {
	case sent:
		l.Resent = append(l.Resent, place)
	case err != nil:
		h.failed.Store(topic, err)
		l.ResentUnknown = true
	}
}

// Err returns the error of one failed search, or nil.
func (h *History) Err() (err error) {
	for topic, cause := range h.failed.Range {
		return fmt.Errorf("search topic %s for resent dead letters: %w", topic, cause.(error))
	}
	return nil
}
