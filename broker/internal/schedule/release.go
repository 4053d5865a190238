package schedule

import (
	"context"
	"net/netip"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
)

// releaser turns scheduled messages into released ones: real topic and queue come back; body, properties, born
// data, flags and the reconsume count stay.
type releaser struct {
	state  *state.State
	host   func() netip.AddrPort // our advertised address
	create func(ctx context.Context, topics []state.Topic) error
	logger hclog.Logger
}

// prepare creates the retry and dead-letter topics that messages need and that are not there.
func (r *releaser) prepare(ctx context.Context, messages []message.Message) error {
	var missing []state.Topic
	seen := map[string]bool{}
	for i := range messages {
		name, _ := message.Property(messages[i].Properties, message.PropertyRealTopic)
		if seen[name] || r.state.Topic(name) != nil {
			continue
		}
		seen[name] = true
		if t, ok := r.groupTopic(name); ok {
			missing = append(missing, t)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return r.create(ctx, missing)
}

// groupTopic is the retry or dead-letter topic called name, if it is the name of one.
func (r *releaser) groupTopic(name string) (state.Topic, bool) {
	if group, ok := strings.CutPrefix(name, message.RetryPrefix); ok {
		g := r.state.Group(group)
		if g == nil {
			return state.Topic{}, false
		}
		return topics.Retry(g), true
	}
	if group, ok := strings.CutPrefix(name, message.DLQPrefix); ok {
		return topics.DeadLetter(group), true
	}
	return state.Topic{}, false
}

// releases appends what is to be stored for messages. A message whose topic was deleted meanwhile is dropped with it.
func (r *releaser) releases(all []ingest.Record, messages []message.Message) []ingest.Record {
	host, gone, dropped := r.host(), "", 0
	for i := range messages {
		name, _ := message.Property(messages[i].Properties, message.PropertyRealTopic)
		topic := r.state.Topic(name)
		if topic == nil || topic.Queues() == 0 {
			gone = name
			dropped++
			continue
		}
		m := messages[i]
		m.Topic, m.QueueID, m.StoreHost = name, ingest.ReleaseQueue(m.Properties, topic), host
		all = append(all, ingest.NewRelease(r.state, topic, m))
	}
	if dropped > 0 {
		r.logger.Warn("delayed messages dropped: their topic was deleted", "count", dropped, "topic", rpc.Truncate(gone))
	}
	return all
}
