package auth

import (
	"cmp"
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
// number of them.
const refusalKeysMax = 1000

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

	mu          sync.Mutex
	entries     map[refusalKey]*Refusal
	total       int64     // all violations since the start, including those that got no entry
	lastExpired time.Time // when expired entries were last removed
	lastLogged  time.Time // when a refusal was last logged
	unlogged    int       // refusals since lastLogged
}

type refusalKey struct {
	client, why string
	code        int32
}

func newRefusalLog(logger hclog.Logger) *RefusalLog {
	return &RefusalLog{logger: logger, entries: map[refusalKey]*Refusal{}}
}

const (
	// refusalTTL is how long an entry is kept after its last occurrence.
	refusalTTL = 15 * time.Minute
	// expireInterval is the minimum time between two scans of a full log for expired entries. It keeps a flood of refusals
	// cheap.
	expireInterval = 10 * time.Second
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
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total++
	entry := l.entries[key]
	if entry == nil {
		if len(l.entries) >= refusalKeysMax && now.Sub(l.lastExpired) > expireInterval {
			l.expireLocked(now)
		}
		if len(l.entries) >= refusalKeysMax {
			return
		}
		entry = &Refusal{User: user, Client: key.client, Code: key.code, Why: key.why, First: now}
		l.entries[key] = entry
	}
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

func (l *RefusalLog) expireLocked(now time.Time) {
	l.lastExpired = now
	for key, entry := range l.entries {
		if now.Sub(entry.Last) > refusalTTL {
			delete(l.entries, key)
		}
	}
}

// List returns the recent violations, the most frequent first, and the total number of violations since the start.
func (l *RefusalLog) List() (all []Refusal, total int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked(time.Now())
	for _, entry := range l.entries {
		all = append(all, *entry)
	}
	slices.SortFunc(all, func(a, b Refusal) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Why, b.Why)) })
	return all, l.total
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
