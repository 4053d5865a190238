package tier

import (
	"errors"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/restore"
)

// A restore has exactly the messages from before its time, or from before the end of the last listed period.
func TestRestoreAtEveryTime(t *testing.T) {
	skipIfShort(t)
	for _, logBackup := range []bool{true, false} {
		simulate(t, 1, func(g *group) {
			g.configure = func(o *broker.Options) {
				o.Tier.Backup, o.Tier.DeleteDelay, o.Tier.LocalRetention = logBackup, 24*time.Hour, time.Hour
			}
			q, began := queue("orders", 0), time.Now()
			g.start()
			g.putTopic("orders", 1, "")
			g.send(q, 1, 100)
			sentAt := []time.Time{time.Now()}
			g.run(3 * interval)
			for range 6 {
				g.run(interval * 2 / 3)
				g.send(q, 1, 100)
				sentAt = append(sentAt, time.Now())
			}
			g.awaitBackup()
			periods, err := restore.Periods(g.ctx, g.store, g.state().Archive().Name)
			g.crash()
			if err != nil || len(periods) == 0 || (logBackup && len(periods) > 1) {
				t.Fatalf("%v, %v", periods, err)
			}
			for i, at := range sentAt[1:] {
				next, stop := g.successor(1)
				defer stop()
				if _, err := next.restoreFromBucket(restore.Options{ReadOnly: true, At: began}); !errors.Is(err, restore.ErrTooEarly) {
					t.Errorf("before the first point: %v", err)
				}
				result, err := next.restoreFromBucket(restore.Options{ReadOnly: true, At: at})
				g.must(err)
				next.start()
				got, atLeast := len(next.pullAll(q)), 0
				for _, p := range periods {
					for !p.From.After(at) && atLeast < i+2 && (logBackup || sentAt[atLeast].Before(p.To.Add(-time.Second))) {
						atLeast++
					}
				}
				if got < atLeast || got > i+2 || result.LastAppended.After(at) {
					t.Fatalf("at %v: %d messages, want %d to %d; %+v of %v", at, got, atLeast, i+2, result, periods)
				}
				next.checkMessages(q, g.sent[q][:got])
				next.crash()
			}
		})
	}
}
