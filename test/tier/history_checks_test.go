package tier

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// rangeOf returns the range of a queue that the model and the first ordinal on a member make.
func (h *history) rangeOf(s *state.State, k consumequeue.Key) offset.Range {
	return offset.Range{Min: max(h.model.queue(k).start, s.FirstVisible(k)), Max: s.Range(k).Max}
}

// checkInvariants checks that members agree, that each message within its retention is in the log or in a live interval
// of the archive, and that no consumer group has skipped a message.
func (h *history) checkInvariants() {
	for _, m := range h.members {
		if m.broker == nil {
			continue
		}
		index, digest := m.broker.State().Digest()
		if other, ok := h.digests[index]; ok && other != digest {
			h.t.Fatalf("the state of %s at index %d differs from that of another member", m.name, index)
		}
		h.digests[index] = digest
	}
	s := h.state()
	h.run(0)
	h.update()
	archive := s.Archive()
	if archive != nil {
		h.checkObjects(s, archive)
	}
	for _, t := range h.topics {
		for id := range t.queues {
			k := t.key(id)
			q, r := h.model.queue(k), h.rangeOf(s, k)
			if s.Range(k) != r || q.end() < r.Max {
				h.t.Fatalf("%s/%d has the range %v, want %v; the model ends at %d", t.name, id, s.Range(k), r, q.end())
			}
			if gone := q.between(0, r.Min); len(gone) > 0 && !t.mayHaveExpired(gone[len(gone)-1]) {
				h.t.Fatalf("%s/%d: the message before %d has expired within its retention", t.name, id, r.Min)
			}
			for _, m := range q.between(r.Min, r.Max) {
				if archive != nil && m.PhysicalOffset < archive.End && !slices.ContainsFunc(archive.Intervals, func(in *state.ArchivedInterval) bool {
					return in.Start <= m.PhysicalOffset && m.PhysicalOffset < in.End
				}) {
					h.t.Fatalf("%s/%d: message %d is in no archived interval", t.name, id, m.QueueOffset)
				}
			}
			h.checkConsumerOffsets(s, t, id)
		}
	}
}

// checkObjects checks that the log and the archive leave no gap, and that the store has all objects that the archive
// names as live.
func (h *history) checkObjects(s *state.State, archive *state.Archive) {
	if s.Retained() > archive.Boundary {
		h.t.Fatalf("the log begins at %d, and the archive ends at %d", s.Retained(), archive.Boundary)
	}
	stored := map[string]bool{}
	for _, object := range h.objects("") {
		stored[object.Name] = true
	}
	for _, in := range archive.Intervals {
		names := []string{archive.Name.IndexName(in.Upload)}
		for _, class := range in.Classes {
			for number := range class.Objects {
				names = append(names, archive.Name.DataName(in.Upload, class.ID, number))
			}
		}
		if i := slices.IndexFunc(names, func(name string) bool { return !stored[name] }); i >= 0 {
			h.t.Fatalf("the store lacks %s", names[i])
		}
	}
}

// endFaults ends the faults and the open transactions, and waits until all messages are delivered and are only in the
// archive.
func (h *history) endFaults() {
	h.note("the faults end")
	h.store.SetFaults(nil)
	h.restart()
	for _, end := range h.halves {
		h.insist(func() error { return end(h.leader()) })
	}
	h.run(hangTime + 2*time.Second) // the requests that hang end, and their failures leave the caches
	h.until(h.brokenPromise)
	if h.tiered {
		h.evictAll()
		if report, _ := h.verify(broker.TierCheck{}); len(report.Damaged) > 0 {
			h.t.Fatalf("verification: %+v", report)
		}
	}
	h.healthy = true
}

// readAll pulls every queue from every member, each with another filter, and pops all that is left. New messages make
// the reads span both tiers.
func (h *history) readAll() {
	for _, t := range h.topics {
		for id := range t.queues {
			h.sendSome(t, id)
			h.run(0)
			h.update()
			q := h.model.queue(t.key(id))
			for i, m := range h.members {
				at := q.start
				h.until(func() string {
					for at = max(at, m.broker.State().FirstVisible(t.key(id))); at < q.end(); {
						next := h.checkPull(m, t, id, at, pullFilters[i])
						if next == at {
							return fmt.Sprintf("%s does not serve %s/%d at %d", m.name, t.name, id, at)
						}
						at = next
					}
					return ""
				})
			}
			for range min(4, len(q.messages)) {
				h.checkQueries(h.leader(), t, oneOf(h.rng, q.messages...))
			}
		}
		h.drain(t, unorderedGroup)
		h.drain(t, orderedGroup)
	}
}

// expireAll shortens all retentions, and waits until the topics are empty.
func (h *history) expireAll() {
	h.checkInvariants()
	for _, t := range h.topics {
		h.configureTopic(t, topicattr.RetentionMin)
	}
	for _, t := range h.topics {
		for id := range t.queues {
			h.awaitKept(queue(t.name, id), 0)
		}
	}
}

func (h *history) checkEnd() {
	h.checkInvariants()
	h.until(func() string {
		index, digest := h.state().Digest()
		return unless(!slices.ContainsFunc(h.members, func(m *member) bool {
			otherIndex, other := m.broker.State().Digest()
			return otherIndex != index || other != digest
		}), "the members have different states")
	})
	if broken := h.brokenPromise(); broken != "" {
		h.t.Fatal(broken)
	}
}

// brokenPromise returns the first message that is in its topic too often or too rarely, or "".
func (h *history) brokenPromise() string {
	h.update()
	s, times := h.state(), map[[2]string]int{}
	topics, _ := s.Topics()
	for _, t := range topics {
		for id := range t.Queues() {
			for _, m := range h.model.queue(consumequeue.Key{Topic: t.ID, Queue: id}).messages {
				times[[2]string{t.Name, m.property(propertyNumber)}]++
			}
		}
	}
	for _, p := range h.promised {
		if n := times[[2]string{p.topic, p.number}]; n > p.timesMax || (n < p.timesMin && (p.topicID == 0 || s.TopicByID(p.topicID) != nil)) {
			return fmt.Sprintf("%+v: the message is there %d times", p, n)
		}
	}
	return ""
}
