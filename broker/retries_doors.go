package broker

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A client that sends through a follower has its connection there. So the follower notes the ids of what it forwards, and tells the leader which of them may
// have no answer: when the connection breaks, and before it answers that the outcome is unknown.

// givenUp is set in what codeUnanswered says of a send whose client certainly has no answer.
const givenUp = 1 << 31

// hopMax is how much longer one thing that a member sends may take to the leader than another, for both to count as one attempt.
const hopMax = 50 * time.Millisecond

// broke is called when a connection has closed.
func (m *member) broke(c *connection) {
	if c != nil {
		m.missed(c, m.silence(c.from))
	}
}

// missed puts in doubt what was answered over a connection whose other end was there so long ago.
func (m *member) missed(c *connection, ago time.Duration) {
	if s := c.sends.Load(); s != nil {
		now := m.wall.now().UnixMilli()
		m.open.broke(s, now, now-ago.Milliseconds())
		m.forward.broke(s, now, ago)
	}
}

// silence is for how long this member, which leads, has not heard from another one: what it answered meanwhile may not have arrived there.
func (m *member) silence(of raftlog.ServerID) time.Duration {
	if of == "" || !m.reigns() {
		return 0
	}
	for _, other := range m.node.Status().Members {
		if other.ID == of && !other.LastContact.IsZero() {
			return min(time.Since(other.LastContact), unansweredFor)
		}
	}
	return 0
}

// missSilent puts in doubt what was answered through members that are silent. A host without power resets no connection, and its clients go elsewhere. silent are
// the streams whose sends are in doubt already.
func (m *member) missSilent(silent map[*connection]bool) {
	for c := range silent {
		if _, open := m.broker.through.Load(c); !open {
			delete(silent, c)
		}
	}
	m.broker.through.Range(func(key, _ any) bool {
		c := key.(*connection)
		if c.sends.Load() == nil {
			return true
		}
		was := silent[c]
		if silent[c] = m.silence(c.from) > onTheWay; silent[c] && !was {
			m.broke(c)
		}
		return true
	})
}

// told notes which sends another member has left without an answer.
func (m *member) told(body []byte) { m.open.told(body, m.wall.now().UnixMilli()) }

// unheard are sends of clients that have no answer, for the leader. The link that loses an answer may lose the word of it, too, and the leader may see a
// stream break after the send has come again over the next one: so each stream begins with them.
type unheard struct {
	sends []unheardSend // the oldest first
}

type unheardSend struct {
	id    uint32
	given bool // see givenUp
	came  time.Time
	told  time.Time // when it was written to a stream last; zero if it never was
	known uint64    // the newest note of the log when it was added
}

// add notes sends and forgets those that do not come again.
func (u *unheard) add(sends ...unheardSend) {
	old := 0
	for old < len(u.sends) && (time.Since(u.sends[old].came) > unansweredFor || len(u.sends)-old+len(sends) > unansweredMax) {
		old++
	}
	u.sends = append(u.sends[old:], sends...) // thousands of clients may come, send once and go: the others are not moved for each
}

// noted forgets what stands in the log: the leader that was told has noted it, or has answered the send when it came again.
func (u *unheard) noted(notes []*state.SendsNote) {
	newest := map[uint32]uint64{}
	for _, n := range notes {
		for _, s := range n.Sends {
			newest[s.ID] = n.Number
		}
	}
	u.sends = slices.DeleteFunc(u.sends, func(s unheardSend) bool { return newest[s.id] > s.known })
}

// heard forgets what was told before a request was sent that the leader has answered: below the feature level at which the log has notes.
func (u *unheard) heard(sent time.Time) {
	n := 0
	for n < len(u.sends) && !u.sends[n].told.IsZero() && u.sends[n].told.Before(sent) {
		n++
	}
	u.sends = slices.Delete(u.sends, 0, n)
}

// answers notes that a send which came again is being answered. The next leader does not hear of it, and stores the message if it comes once more.
func (m *member) answers(id uint32) {
	m.forward.mu.Lock()
	defer m.forward.mu.Unlock()
	u := &m.forward.unheard
	u.sends = slices.DeleteFunc(u.sends, func(s unheardSend) bool { return s.id == id })
}

// tell tells the leader at the other end of stream of sends. If stream is broken, the next one begins with them.
func tell(stream *remoting.Conn, sends []unheardSend) {
	for i := range sends {
		sends[i].told = time.Now()
	}
	if body := inWords(sends); len(body) > 0 {
		_ = stream.Oneway(&remoting.Command{Code: codeUnanswered, Language: protocol.Go, Version: protocol.Version, Flag: remoting.FlagOneway, Serialize: remoting.RocketMQ, Body: body})
	}
}

// inWords are sends as a leader is told of them: for each its id, and how long ago it came.
func inWords(sends []unheardSend) (body []byte) {
	for _, s := range sends {
		if ago := time.Since(s.came); ago <= unansweredFor {
			word := uint32(ago.Milliseconds())
			if s.given {
				word |= givenUp
			}
			body = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(body, s.id), word)
		}
	}
	return body
}

// recallUnheard has this member, which begins to lead, know what it would have told another leader.
func (m *member) recallUnheard() {
	m.forward.mu.Lock()
	m.forward.unheard.noted(m.state.Sends())
	body := inWords(m.forward.unheard.sends)
	m.forward.mu.Unlock()
	m.told(body)
}

// tellItself has this member, if it leads by now, know what it would have told another leader: of what it forwarded before its reign.
func (m *member) tellItself(sends []unheardSend) {
	reign := m.group.reign.Load()
	if reign == nil {
		return // recallUnheard does it when one begins
	}
	before := slices.DeleteFunc(slices.Clone(sends), func(s unheardSend) bool { return s.came.After(reign.begin) })
	if len(before) > 0 {
		m.told(inWords(before))
	}
}

// tell notes sends whose clients have no answer, and tells whoever leads, or led just now: this member may have lost sight of the leader.
func (f *forwarder) tell(sends ...unheardSend) {
	if len(sends) == 0 {
		return
	}
	defer f.own(sends) // without f.mu
	f.mu.Lock()
	defer f.mu.Unlock()
	known := f.state.LastSendsNote()
	for i := range sends {
		sends[i].known = known
	}
	for _, l := range f.lanes {
		if l.open() {
			tell(l.stream, sends)
		}
	}
	f.unheard.add(sends...)
}

// broke tells the leader, if it is another member, of sends whose client has gone at now (ms), and was there silent before.
func (f *forwarder) broke(s *newestSends, now int64, silent time.Duration) {
	var sends []unheardSend
	s.each(now-(f.keep+onTheWay+silent).Milliseconds(), func(id uint32, at int64) { // the others were answered before
		ago := max(0, time.Duration(now-at)*time.Millisecond)
		sends = append(sends, unheardSend{id: id, given: ago <= onTheWay+silent, came: time.Now().Add(-ago)})
	})
	f.tell(sends...)
}

// gaveUp tells the leader that r, which it was sent at sent, is answered without knowing what became of it.
func (f *forwarder) gaveUp(r *request, sent time.Time) {
	var sends []unheardSend
	for _, id := range idsOf(r) {
		sends = append(sends, unheardSend{id: id, given: true, came: sent})
	}
	f.tell(sends...)
}

// told notes what another member tells at now (ms).
func (u *unanswered) told(body []byte, now int64) {
	doubtful := u.doubtful(now)
	for ; len(body) >= 8; body = body[8:] {
		id, ago := binary.BigEndian.Uint32(body), binary.BigEndian.Uint32(body[4:])
		at := now - int64(ago&^givenUp)
		if (ago&givenUp != 0 || at >= doubtful) && !u.settled(id, at) {
			u.add(id, at-onTheWay.Milliseconds()) // this may have taken longer than the send
		}
	}
}

// idsOf are the hashes of a send's unique id, one for each topic in which the leader may store it; nil if there is no such id.
func idsOf(r *request) (ids []uint32) {
	var topic, properties string
	batch := false
	switch r.Code {
	case protocol.CodeSendMessage, protocol.CodeSendMessageV2, protocol.CodeSendBatchMessage:
	default:
		return nil
	}
	for _, f := range r.Ext {
		switch f.Key {
		case "b", "topic":
			topic = f.Value
		case "i", "properties":
			properties = f.Value
		case "m", "batch":
			batch = strings.EqualFold(f.Value, "true")
		}
	}
	if batch {
		properties = message.FirstOfBatch(r.Body).Properties
	}
	sent := lookAt(properties)
	if sent.unique == "" {
		return nil
	}
	if group, back := strings.CutPrefix(topic, message.RetryPrefix); back { // the leader knows whether it is a dead letter
		ids = append(ids, keyHash(message.DLQPrefix+group, sent.unique))
	}
	if !batch {
		topic = sent.hiddenIn(topic)
	}
	return append(ids, keyHash(topic, sent.unique))
}
