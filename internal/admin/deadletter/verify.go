package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/raftmq/raftmq/remoting/message"
)

var errUnverified = errors.New("its origin cannot be verified")

// verified returns what may be sent to the topic that a dead letter names. That is the letter itself, unless the broker
// has marked it: a user who may not send to that topic has composed it, as orderly consumers do with what they give up.
// Then it is the original message in that topic, so that nobody publishes there by way of an administrator.
func (s *Resender) verified(ctx context.Context, f *Found) (*Found, error) {
	user, marked := f.Properties[message.PropertyUnverifiedOrigin]
	if !marked || f.Topic == "" {
		return f, nil
	}
	var originals []*message.Message
	if id := cmp.Or(f.ID, f.Properties[message.PropertyOriginMessageID]); id != "" {
		var err error
		if originals, err = s.withID(ctx, f.Topic, id); err != nil {
			return nil, err
		}
	}
	for _, m := range originals {
		if string(m.Body) == string(f.Message.Body) {
			return &Found{Letter: f.Letter, Message: m}, nil
		}
	}
	return nil, fmt.Errorf("%w: user %s wrote it and may not send to topic %s, which has no message with its id and body", errUnverified, user, f.Topic)
}
