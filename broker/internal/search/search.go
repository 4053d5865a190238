package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	stepTime = 250 * time.Millisecond
	// stepTimeMax ends a step within a chunk, whose bodies may be far larger once they are decompressed.
	stepTimeMax = time.Second
	// stepsAtOnce bounds the steps that a member runs. Others wait for their turn.
	stepsAtOnce = 2
	// A chunk has at most chunkMax messages, and about chunkBytes.
	chunkMax   = 128
	chunkBytes = 256 << 10
	// pageBytesMax bounds the matches of a page, unless the first alone is larger.
	pageBytesMax = 1 << 20
)

// errOverdue never reaches a client, because the first chunk of a step has one message.
var errOverdue = errors.New("the step has taken too long")

// Searcher runs the searches of one member.
type Searcher struct {
	state *state.State
	turns chan struct{}
}

// New returns the Searcher of a member's state.
func New(s *state.State) *Searcher { return &Searcher{s, make(chan struct{}, stepsAtOnce)} }

// Step returns the next page of a search, with only the visible messages. It waits for its turn and for the object
// store until ctx ends.
func (sr *Searcher) Step(ctx context.Context, t *state.Topic, q msgsearch.Query, visible func(*message.Message) bool) (msgsearch.Page, error) {
	select {
	case sr.turns <- struct{}{}:
		defer func() { <-sr.turns }()
	case <-ctx.Done():
		return msgsearch.Page{}, rpc.Refuse(rpc.ErrUnavailable, "too many searches are running")
	}
	s := &step{
		state:     sr.state,
		messages:  sr.state.Blocking(ctx),
		visible:   visible,
		text:      msgsearch.NewText(q.Text),
		roomBytes: pageBytesMax,
	}
	err := s.parse(q)
	if err == nil {
		err = s.begin(t, q)
	}
	if err == nil {
		err = s.run(ctx)
	}
	if backlog.IsGone(err) { // callers would take that error for a missing topic
		err = rpc.Refuse(rpc.ErrUnavailable, "retention is removing the oldest messages of the topic, try again")
	}
	return s.page, err
}

// step fills one page.
type step struct {
	state     *state.State
	messages  state.MessageReader
	tags, sql selector.Selector
	text      *msgsearch.Text
	visible   func(*message.Message) bool
	mayMatch  func(tagsCode int64) bool

	floor    time.Time // see msgsearch.Query
	lastSeen int64     // the store time of the message that was examined last

	began           time.Time
	pace            wait.Pacer
	queues          []*remainder // none is empty
	page            msgsearch.Page
	room, roomBytes int // for further matches
}

func (s *step) parse(q msgsearch.Query) (err error) {
	s.room = msgsearch.MatchesMax
	if q.Limit > 0 {
		s.room = min(s.room, q.Limit)
	}
	s.floor = q.Floor
	if !q.Until.IsZero() && q.Until.Before(q.From) {
		return fmt.Errorf("%w: the time range ends before it begins", msgsearch.ErrQuery)
	}
	s.tags, _ = selector.Parse(selector.ExpressionTag, q.Tags) // any text is a list of tags
	s.sql = selector.All
	if strings.TrimSpace(q.SQL) != "" {
		if s.sql, err = selector.Parse("SQL92", q.SQL); err != nil {
			return fmt.Errorf("%w: %w", msgsearch.ErrQuery, err)
		}
	}
	return nil
}

func (s *step) begin(t *state.Topic, q msgsearch.Query) (err error) {
	s.mayMatch = s.tags.MayMatch
	if backlog.HoldsPending(t) { // the tags codes of pending messages may be due times
		s.mayMatch = selector.All.MayMatch
	}
	if q.Cursor == "" {
		s.queues, err = firstRemainders(s.state, s.messages, t, q)
	} else {
		s.queues, err = decodeCursor(q.Cursor, t)
	}
	for _, r := range s.queues {
		held := s.state.Range(r.key)
		r.Min, r.Max = max(s.state.Translate(r.key, r.Min), held.Min), s.state.Translate(r.key, r.Max)
		if r.Max > held.Max {
			return rpc.Refuse(rpc.ErrUnavailable, "this member has yet to receive the messages at the cursor")
		}
		s.peek(r)
	}
	s.dropFinished()
	return err
}

func (s *step) dropFinished() {
	s.queues = slices.DeleteFunc(s.queues, func(r *remainder) bool { return r.Min >= r.Max })
}

// peek sets r.newest, which only guides the order and the size of chunks.
func (s *step) peek(r *remainder) {
	r.newest = (consumequeue.Unit{})
	if r.Min < r.Max && !s.state.IsOnlyArchived(r.key, r.Max-1) {
		if units, _ := s.state.Units(nil, r.key, r.Max-1, 1); len(units) > 0 {
			r.newest = units[0]
		}
	}
}

func (s *step) run(ctx context.Context) error {
	s.began = time.Now()
	for size := 1; len(s.queues) > 0 && s.room > 0; {
		s.pace.Pause()
		wait.Sleep(ctx, min(s.state.BacklogDelay(), stepTime))
		r := s.newestQueue()
		found, err := s.searchChunk(r, min(size, 1+chunkBytes/max(int(r.newest.Size), 1)))
		if err != nil && s.page.Searched == 0 {
			return err
		}
		s.dropFinished()
		if err != nil || time.Since(s.began) >= stepTime { // the next step reports an error that lasts
			break
		}
		size = min(2*size, chunkMax)
		if found {
			size = 1
		}
	}
	slices.SortFunc(s.page.Matches, func(a, b message.Message) int { return cmp.Compare(b.PhysicalOffset, a.PhysicalOffset) })
	for _, r := range s.queues {
		s.page.Left += count(s.state, r.key, r.Range)
	}
	s.page.Cursor = encodeCursor(s.queues)
	if s.page.Next.IsZero() && len(s.queues) > 0 {
		s.page.Next = s.nextTime()
	}
	return nil
}

// newestQueue returns the queue with the newest message. In the archive, the longer queue stands for the newer.
func (s *step) newestQueue() *remainder {
	return slices.MaxFunc(s.queues, func(a, b *remainder) int {
		return cmp.Or(cmp.Compare(a.newest.Position, b.newest.Position), cmp.Compare(a.Max-a.Min, b.Max-b.Min))
	})
}

// nextTime returns Progress.Next, without waiting for the object store.
func (s *step) nextTime() time.Time {
	if r := s.newestQueue(); r.newest.Size > 0 {
		if m, size, err := s.read(r.key, r.Max-1); err == nil && size > 0 {
			return time.UnixMilli(m.StoreTimestamp)
		}
	}
	if s.lastSeen == 0 {
		return time.Time{}
	}
	return time.UnixMilli(s.lastSeen)
}

// isOvertaken reports whether another queue than r has a message left that is newer than m.
func (s *step) isOvertaken(r *remainder, m *message.Message) bool {
	return slices.ContainsFunc(s.queues, func(other *remainder) bool { return other != r && other.newest.Position > m.PhysicalOffset })
}

// searchChunk searches the last messages of r, and removes them from r. After an error nothing has changed.
func (s *step) searchChunk(r *remainder, size int) (found bool, _ error) {
	chunk := offset.Range{Min: NewestFrom(s.state, r.key, r.Range, size), Max: r.Max}
	var matching, unreadable []offset.Queue
	var failure error
	err := backlog.EachMessage(s.state, s.messages, r.key, chunk, s.mayMatch, func(at offset.Queue, stored []byte) {
		if size > 1 && time.Since(s.began) > stepTimeMax {
			failure = errOverdue
			return
		}
		m, _, err := message.DecodeStored(stored)
		failure, s.lastSeen = cmp.Or(failure, err), m.StoreTimestamp
		if err == nil && s.matches(m) {
			matching = append(matching, at)
		}
		if s.text.TakeUnreadable() && s.visible(new(m)) {
			unreadable = append(unreadable, at)
		}
		s.pace.Pause()
	})
	if err = cmp.Or(err, failure); err != nil {
		return false, err
	}

	matches := s.page.Matches
	for _, at := range slices.Backward(matching) {
		m, size, err := s.read(r.key, at)
		if err != nil {
			return false, err
		}
		if s.room == 0 || (size > s.roomBytes && len(matches) > 0) {
			s.room, chunk.Min = 0, at+1
			break
		}
		if size > 0 && at < r.Max-1 && s.isOvertaken(r, &m) { // it is found again when its turn has come
			chunk.Min = at + 1
			break
		}
		if stored := time.UnixMilli(m.StoreTimestamp); size > 0 && stored.Before(s.floor) {
			s.room = 0
			chunk.Min = at + 1
			s.page.Next = stored
			break
		}
		if size > 0 {
			matches = append(matches, m)
			s.room--
			s.roomBytes -= size
		}
	}
	for _, at := range unreadable {
		if at >= chunk.Min {
			s.page.Unreadable++
		}
	}

	s.page.Matches = matches
	s.page.Searched += count(s.state, r.key, chunk)
	r.Max = chunk.Min
	s.peek(r)
	return len(matching) > 0, nil
}

func (s *step) matches(m message.Message) bool {
	return s.tags.Selects(m.Properties) && s.sql.Selects(m.Properties) && s.text.IsIn(m) && s.visible(new(m))
}

// read returns a copy of a message with its offsets, or the size 0 if it has just been removed.
func (s *step) read(k consumequeue.Key, at offset.Queue) (m message.Message, size int, _ error) {
	var stored []byte
	units, err := s.messages.Units(nil, k, at, 1)
	if err == nil {
		stored, _, _, err = s.messages.AppendWanted(nil, k, at, units, 0, nil)
	}
	switch {
	case backlog.IsGone(err):
		return m, 0, nil
	case err != nil:
		return m, 0, err
	}
	return message.DecodeStored(stored)
}
