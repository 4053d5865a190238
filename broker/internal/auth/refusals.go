package auth

import (
	"cmp"
	"container/list"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/internal/throttle"
)

// refusalKeysMax bounds the entries of a RefusalLog. The keys contain names that clients choose, so there can be any
// number of them. A full log drops the entry that was seen least recently.
const refusalKeysMax = 5000

// Refusal counts the violations that have the same client address, request code and reason. The fields are those of
// broker.Refusal.
type Refusal struct {
	User   string
	Client string
	Code   int32
	Why    string
	Count  int64
	First  time.Time
	Last   time.Time
}

// RefusalLog aggregates the requests of the last 15 minutes that were refused, or would have been refused if the checks
// were enforced. It is local to the member, and safe for concurrent use.
type RefusalLog struct {
	logger  hclog.Logger
	named   throttle.PerKey                      // by client
	refused [len(users.DenialNames)]atomic.Int64 // requests that were actually refused, by reason

	mu         sync.Mutex
	entries    map[refusalKey]*list.Element
	byLast     list.List // the *Refusal values, the most recent first
	total      int64     // all violations since the start, including those whose entry was dropped
	began      time.Time // since when violations are recorded
	dropped    time.Time // the Last of the latest entry that was dropped for lack of room
	lastLogged time.Time // when a refusal was last logged
	unlogged   int       // refusals since lastLogged
}

type refusalKey struct {
	client, why string
	code        int32
}

func newRefusalLog(logger hclog.Logger) *RefusalLog {
	return &RefusalLog{logger: logger, entries: map[refusalKey]*list.Element{}, began: time.Now()}
}

const (
	// refusalTTL is how long an entry is kept after its last occurrence.
	refusalTTL = 15 * time.Minute
	// LogInterval is the minimum time between two log lines about refusals, unless the second names a new client.
	LogInterval = 5 * time.Second
)

// add records a violation. refused is false if the request was let through because the check is not enforced.
func (l *RefusalLog) add(user string, r *rpc.Request, why users.Denial, refused bool) {
	now := time.Now()
	key := refusalKey{r.Client.Addr().Unmap().String(), why.Text, r.Code}
	if refused {
		l.refused[why.Reason].Add(1)
		l.logRateLimited(now, &key)
	}
	l.record(user, key, now)
}

func (l *RefusalLog) record(user string, key refusalKey, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total++
	e := l.entries[key]
	if e == nil {
		if len(l.entries) >= refusalKeysMax {
			l.dropped = l.removeOldestLocked()
		}
		e = l.byLast.PushFront(&Refusal{User: user, Client: key.client, Code: key.code, Why: key.why, First: now})
		l.entries[key] = e
	}
	l.byLast.MoveToFront(e)
	entry := e.Value.(*Refusal)
	entry.Count++
	entry.Last = now
}

// logRateLimited logs at most one refusal per LogInterval, with the number of refusals skipped since the last line. A
// client that has not been named lately gets a line anyway. The reason includes the user name.
func (l *RefusalLog) logRateLimited(now time.Time, key *refusalKey) {
	isNew := l.named.Allow(key.client)
	l.mu.Lock()
	if !isNew && now.Sub(l.lastLogged) < LogInterval {
		l.unlogged++
		l.mu.Unlock()
		return
	}
	others := l.unlogged
	l.lastLogged, l.unlogged = now, 0
	l.mu.Unlock()
	l.logger.Warn("request refused", "client", key.client, "code", key.code, "reason", key.why, "others_since_the_last_line", others)
}

// removeOldestLocked removes the entry that was seen least recently, and returns when that was.
func (l *RefusalLog) removeOldestLocked() time.Time {
	r := l.byLast.Remove(l.byLast.Back()).(*Refusal)
	delete(l.entries, refusalKey{r.Client, r.Why, r.Code})
	return r.Last
}

func (l *RefusalLog) expireLocked(now time.Time) {
	for l.byLast.Len() > 0 && now.Sub(l.byLast.Back().Value.(*Refusal).Last) > refusalTTL {
		l.removeOldestLocked()
	}
}

// List returns the recent violations, the most frequent first, and the total number of violations since the start.
func (l *RefusalLog) List() (all []Refusal, total int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(time.Now())
	for _, e := range l.entries {
		all = append(all, *e.Value.(*Refusal))
	}
	slices.SortFunc(all, func(a, b Refusal) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Why, b.Why)) })
	return all, l.total
}

// Coverage returns since when violations are recorded, and until when some were dropped for lack of room.
func (l *RefusalLog) Coverage() (began, dropped time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.began, l.dropped
}

// begin notes that the first user exists. No request was a violation before.
func (l *RefusalLog) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.began = time.Now()
}

// ByReason returns the number of refused requests since the start, keyed by the reason label of the metric
// (users.DenialNames).
func (l *RefusalLog) ByReason() map[string]int64 {
	counts := make(map[string]int64, len(users.DenialNames))
	for reason, name := range users.DenialNames {
		counts[name] = l.refused[reason].Load()
	}
	return counts
}
