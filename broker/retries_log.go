package broker

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// doubts keeps in the log what leaders learn of lost answers, so that each knows what the ones before it knew. Clients send again for longer than a reign may last.
type doubts struct{ *member }

// begin has this member, which begins to lead term, know what is in doubt, and the log too, before the first send is served.
func (d *doubts) begin(term offset.Term) {
	if d.keeps() {
		d.open.replace(d.state.Sends(), d.group.now(), d.wall.now().UnixMilli())
	}
	d.open.collect(true)
	d.tail.recall(term, d.state.Applied())
	d.recallUnheard()
	d.write()
}

func (d *doubts) end() { d.open.collect(false) }

// keeps reports whether all members understand these notes.
func (d *doubts) keeps() bool { return d.state.FeatureLevel() >= state.LevelSends }

// run writes what is new until ctx ends, and looks for members that are silent.
func (d *doubts) run(ctx context.Context) {
	look := wait.NewTicker(tailPause)
	defer look.Stop()
	silent := map[*connection]bool{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
			d.missSilent(silent)
			continue
		case <-d.open.more:
		}
		if !d.write() {
			select {
			case <-ctx.Done():
				return
			case <-time.After(gateRetry):
				d.open.more.Ring()
			}
		}
	}
}

// write proposes what the log does not know yet. It reports false if there is no room now.
func (d *doubts) write() bool {
	propose := d.proposer.ProposeReserved
	if !d.keeps() {
		propose = func([]byte, int, raftlog.Completion) error { return nil }
	}
	return d.open.flush(func(sends []state.NotedSend) error {
		return propose(state.AppendNoteSends(nil, false, sends...), 1, outcomeFunc(func(raftlog.Outcome) {}))
	}) == nil
}

// replace forgets what this member knew, and learns what the log says at a group time and a wall time (ms).
func (u *unanswered) replace(notes []*state.SendsNote, group, wall int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.young, u.old = nil, nil
	for _, n := range notes {
		ago := group - n.Time
		if ago > unansweredFor.Milliseconds() {
			continue
		}
		for _, s := range n.Sends {
			d := doubt{since: s.Since}
			if n.Answered {
				d.answered = wall - ago
			}
			u.keep(s.ID, d)
		}
	}
}

// collect begins, or ends, to gather what flush hands out.
func (u *unanswered) collect(leads bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.fresh = nil; leads {
		u.fresh = map[uint32]int64{}
	}
}

// recollect has flush hand out all that is in doubt: below the feature level at which the log has notes nothing was written.
func (u *unanswered) recollect() {
	sends := u.doubted(2 * unansweredMax)
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.fresh == nil {
		return
	}
	for _, s := range sends {
		u.fresh[s.ID] = s.Since
		u.more.Ring()
	}
}

// doubted are at most so many of the sends that may have no answer.
func (u *unanswered) doubted(most int) (sends []state.NotedSend) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	for _, some := range []map[uint32]doubt{u.young, u.old} {
		for id, d := range some {
			if now, _ := u.find(id); now == d && d.answered == 0 && len(sends) < most {
				sends = append(sends, state.NotedSend{ID: id, Since: d.since})
			}
		}
	}
	return sends
}

// flush hands out what is new. A send that comes again is noted behind that: see forgets.
func (u *unanswered) flush(propose func(sends []state.NotedSend) error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.fresh) > 0 {
		sends := make([]state.NotedSend, 0, min(len(u.fresh), state.SendsMax))
		for id, since := range u.fresh {
			if sends = append(sends, state.NotedSend{ID: id, Since: since}); len(sends) == cap(sends) {
				break
			}
		}
		if err := propose(sends); err != nil {
			return err
		}
		for _, s := range sends {
			delete(u.fresh, s.ID)
		}
	}
	return nil
}

// forgets is called before it is proposed that a send has come again: no older note follows then. It returns the number of the newest that was let through.
func (u *unanswered) forgets(id uint32) (served uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.fresh, id)
	return u.served
}
