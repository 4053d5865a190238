package admin

import (
	"encoding/json"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// trimmer serves TRIM_TOPIC, which RocketMQ does not have. Trimmed messages expire as they do by retention.
type trimmer struct {
	*topicAdmin
	backlog *backlog.View
}

func newTrimmer(d *Deps) *trimmer { return &trimmer{newTopicAdmin(d), d.Backlog} }

func (h *trimmer) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: admin.CodeTrimTopic, Name: "TRIM_TOPIC", Class: protocol.Admin, Needs: rpc.OnTopic(access.Delete),
		Follower: rpc.FollowerForwards, ReadsDisk: true, Handle: h.trim}}
}

func (h *trimmer) trim(r *rpc.Request) error {
	version := h.State.TopicsVersion()
	t, err := h.named(r)
	if err != nil {
		return err
	}
	var below []offset.Queue
	switch err := json.Unmarshal(r.Body, &below); {
	case err != nil:
		return rpc.Refuse(rpc.ErrBadParameter, "request does not decode: %s", err)
	case len(below) > int(t.Queues()):
		return rpc.Refuse(rpc.ErrBadParameter, "topic %s has only %d queues", t.Name, t.Queues())
	case (message.IsSystemTopic(t.Name) && t.Name != message.TraceTopic) || t.Compacted():
		return rpc.Refuse(rpc.ErrBadParameter, "system topics and compacted topics cannot be trimmed")
	case h.State.FeatureLevel() < state.LevelExpire:
		return rpc.Refuse(rpc.ErrIllegal, "topics can be trimmed when every member of this broker group runs release 0.6 or later")
	}

	var due []state.Expiry
	var began []offset.Queue
	leased := h.backlog.FirstLightLeased() // Apply stops at the other leases
	for queue, first := range below {
		k := consumequeue.Key{Topic: t.ID, Queue: int32(queue)}
		held := h.State.Range(k)
		began = append(began, held.Min)
		if first > held.Max {
			return rpc.Refuse(rpc.ErrBadParameter, "queue %d of topic %s ends at offset %d", queue, t.Name, held.Max)
		}
		if at, ok := leased[k]; ok {
			first = min(first, at)
		}
		if first > held.Min {
			due = append(due, state.Expiry{Queue: k, First: first - h.State.Origin(k)})
		}
	}

	reply := func(func()) {
		for queue := range below {
			k := consumequeue.Key{Topic: t.ID, Queue: int32(queue)}
			below[queue] = max(began[queue], h.State.FirstOrdinal(k)+h.State.Origin(k))
		}
		body, _ := json.Marshal(below) // numbers always encode
		r.Succeed(nil, body)
	}
	// On a full disk, this may be what lets retention remove unread messages.
	return h.ChargedTo(r).ProposeReserved(state.AppendExpireQueues(nil, version, due), 1, &rpc.Responder{Request: r, Gate: h.Gate, BeforeReply: reply})
}
