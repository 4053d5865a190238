package pop

import (
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ensureOffsets makes sure that the consumer group has a valid offset in each of the queues. If any is missing, it
// proposes the offsets and reports true; req is served again once they are applied. Concurrent requests wait for that
// proposal instead of making their own, whose offsets could bring back messages that have been acknowledged by then.
func (h *handler) ensureOffsets(req *request, queues []*queue) (handled bool, err error) {
	if _, count, err := h.offsetCommands(req, queues); count == 0 {
		return false, err
	}
	again := &rpc.Responder{Request: req.rpc, Gate: h.Gate, ServeAgain: true, AlsoOK: state.Stale}
	if !req.waitQueue.initializing.CompareAndSwap(false, true) {
		// an empty command, applied after the other request's offsets
		return true, h.ChargedTo(req.rpc).ProposeReserved(state.AppendCommitOffsets(nil, nil), 1, again)
	}
	commands, count, err := h.offsetCommands(req, queues)
	if count > 0 && req.broadcasts() {
		if join := h.Roster.Join(req.rpc, req.reader, req.topic); join != nil {
			commands, count = append(commands, join...), count+1
		}
	}
	if count > 0 {
		err = h.ChargedTo(req.rpc).ProposeReserved(commands, count, initCompletion{again, req.waitQueue})
	}
	if count == 0 || err != nil {
		req.waitQueue.initializing.Store(false)
	}
	return count > 0, err
}

// initCompletion clears waitQueue.initializing when the proposal of initial offsets has ended.
type initCompletion struct {
	raftlog.Completion
	waitQueue *waitQueue
}

func (b initCompletion) Done(o raftlog.Outcome) {
	b.waitQueue.initializing.Store(false)
	b.Completion.Done(o)
}

// offsetCommands returns the encoded commands that give the consumer group a valid offset in each of the queues, and
// their number.
func (h *handler) offsetCommands(req *request, queues []*queue) (commands []byte, count int, err error) {
	for _, q := range queues {
		command, err := h.offsetCommand(req, q)
		if err != nil {
			return nil, 0, err
		}
		if command != nil {
			commands, count = append(commands, command...), count+1
		}
	}
	if count > 0 && !h.State.Subscribed(req.reader, req.topic.Name) { // queues that are added later start at their first message
		whole := state.OffsetCommit{
			Group:  req.reader,
			Topic:  req.topic.Name,
			Queue:  state.WholeTopic,
			Offset: state.Undecided,
		}
		marks := []state.OffsetCommit{whole}
		whole.Group = req.group.Name
		if req.broadcasts() { // an instance keeps only the topics of its consumer group
			marks = append(marks, whole)
		}
		commands, count = state.AppendStartOffsets(commands, marks), count+1
	}
	return commands, count, nil
}

// offsetCommand returns the command that gives the consumer group a valid offset in q, or nil if it already has one.
func (h *handler) offsetCommand(req *request, q *queue) (command []byte, err error) {
	current, generation, ok := h.State.ConsumerOffset(q.Group, q.Topic, q.Queue)
	bounds := h.State.Range(q.key)
	commit := state.OffsetCommit{
		Group:      q.Group,
		Topic:      q.Topic,
		Queue:      q.Queue,
		Offset:     bounds.Min,
		Generation: generation,
	}

	switch {
	case state.ResetUntold(generation): // this pop delivers the offset reset to the consumer group
		return state.AppendResetTold(nil, commit), nil
	case ok && current < bounds.Min:
		return state.AppendCommitOffsets(nil, []state.OffsetCommit{commit}), nil
	case ok && h.State.SkipHole(q.key, current) > current+state.PassedMax: // one command cannot skip this hole
		commit.Offset = h.State.SkipHole(q.key, current)
		return state.AppendCommitOffsets(nil, []state.OffsetCommit{commit}), nil
	case ok && current > bounds.Max:
		commit.Offset = bounds.Max
		return state.AppendCommitOffsets(nil, []state.OffsetCommit{commit}), nil
	case ok:
		return nil, nil
	}

	if commit.Offset, err = h.initialOffset(req, q, bounds); err != nil {
		return nil, err
	}
	if h.State.HasOffset(q.Group, q.Topic, q.Queue) { // the offset is state.Undecided, so the client's initMode decides
		return state.AppendCommitOffsets(nil, []state.OffsetCommit{commit}), nil
	}
	return state.AppendStartOffsets(nil, []state.OffsetCommit{commit}), nil
}

// initialOffset returns where a consumer group starts in a queue in which it has no offset.
func (h *handler) initialOffset(req *request, q *queue, bounds offset.Range) (offset.Queue, error) {
	if recorded, ok := backlog.Next(h.State, q.Group, q.Topic, q.Queue); ok {
		return recorded, nil
	}
	if req.broadcasts() {
		start, err := broadcast.Start(h.State, req.rpc, q.GroupQueue, q.key, h.Now())
		return max(start, bounds.Min), err
	}
	if q.isRetry() {
		return bounds.Min, nil
	}
	requested := topicattr.StartDefault
	if req.header.InitMode == protocol.InitFromFirst {
		requested = topicattr.StartFirst
	}
	start, err := h.InitialOffsets.Choose(q.Group, req.topic, q.Queue, requested)
	return max(start, bounds.Min), err
}
