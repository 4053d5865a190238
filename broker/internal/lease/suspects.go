package lease

import (
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A push consumer that dies holds many messages, and at most one of them is the cause. So the first deaths cost a
// message no attempt, and only make it a suspect. From then on each death counts, and proxies separate the suspects.
// A message that kills its consumers thus becomes a dead letter, and those beside it do not.

const (
	// freeDeaths is how many consumers may die with a message before it is a suspect.
	freeDeaths = 2
	// deathsMax bounds the messages for which consumer deaths are counted. Beyond it, the message whose last death is
	// the oldest is forgotten.
	deathsMax = 1 << 16
)

// deaths counts the consumers that have died with each message. Only the leader knows them: a fail-over grants the free
// deaths again, and keeps the attempts that were counted. The zero value is ready.
type deaths struct {
	mu        sync.Mutex
	byMessage *simplelru.LRU[messageKey, deathCount]
}

type messageKey struct {
	queue Queue
	at    offset.Queue
}

type deathCount struct {
	count int
	token int64 // the token of the delivery that was counted last, whose report may be repeated
}

func (d *deaths) of(q Queue, at offset.Queue) deathCount {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byMessage != nil {
		if known, ok := d.byMessage.Peek(messageKey{q, at}); ok {
			return known
		}
	}
	return deathCount{}
}

// including returns how many consumers have died with a message, counting its present holder.
func (d *deaths) including(p Popped) deathCount {
	known := d.of(p.queue, p.Message)
	if known.token == p.Fence {
		return known
	}
	return deathCount{known.count + 1, p.Fence}
}

// add records that the holder of p has died.
func (d *deaths) add(p Popped) {
	key, count := messageKey{p.queue, p.Message}, d.including(p)
	key.queue.Group, key.queue.Topic = strings.Clone(key.queue.Group), strings.Clone(key.queue.Topic) // they may point into a request
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byMessage == nil {
		d.byMessage, _ = simplelru.NewLRU[messageKey, deathCount](deathsMax, nil) // it fails only for a size that is not positive
	}
	d.byMessage.Add(key, count)
}

// IsSuspect reports whether a message may be what kills its consumers.
func (m *Manager) IsSuspect(q Queue, at offset.Queue) bool {
	return m.deaths.of(q, at).count >= freeDeaths
}

// AppendSuspects adds protocol.FieldSuspects to the header of a response that has suspects at the given positions.
func AppendSuspects(header protocol.Fields, positions []int) protocol.Fields {
	if len(positions) == 0 {
		return header
	}
	texts := make([]string, len(positions))
	for i, position := range positions {
		texts[i] = strconv.Itoa(position)
	}
	return append(header, protocol.Field{Key: protocol.FieldSuspects, Value: strings.Join(texts, ",")})
}
