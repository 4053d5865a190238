package v5

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// liteTopicsEach is enough for every participant to have lite topics in each of two broker groups.
const liteTopicsEach = 6

// liteLoad is a participant's share of the lite traffic in TestLeaderDies: it sends to lite topics of its own in turn,
// and consumes them.
type liteLoad struct {
	*driver
	parent, group string
	names         []string
	sent          deliveries
}

// startLiteLoad starts the consumer. Its group is exclusive, so the ownership of the lite topics has to survive the
// leader too.
func startLiteLoad(t *testing.T, d *driver, parent string) *liteLoad {
	l := &liteLoad{driver: d, parent: parent, group: cluster.liteConsumers(t, parent, ",+lite.sub.model=Exclusive"), sent: deliveries{}}
	l.names = numbered(l.group, liteTopicsEach)
	d.liteConsumer(t, l.group, parent, l.names...)
	l.sendNext(t, 0)
	return l
}

// sendUntil sends until stop is closed, and then once more to each lite topic.
func (l *liteLoad) sendUntil(t *testing.T, stop <-chan struct{}) {
	pace := time.NewTicker(200 * time.Millisecond)
	defer pace.Stop()
	for i, left := 1, len(l.names); left > 0 && !t.Failed(); i++ {
		select {
		case <-pace.C:
		case <-stop:
			left--
		}
		l.sendNext(t, i)
	}
}

func (l *liteLoad) sendNext(t *testing.T, i int) {
	lite, body := l.names[i%len(l.names)], fmt.Sprint("lite-", i)
	var err error
	for range 10 {
		if _, err = l.ask("send", o{"topic": l.parent, "lite": lite, "body": body}); err == nil {
			l.sent[lite] = append(l.sent[lite], body)
			return
		}
	}
	t.Errorf("%s client, send of %s: %v", l.client, body, err)
}

// await waits for all messages. One may come twice, but never before its predecessor or after its successor.
func (l *liteLoad) await(t *testing.T) {
	eventually(t, func() error {
		got := l.gotLite(l.group)
		for lite, want := range l.sent {
			if seen := slices.Compact(got[lite]); !slices.Equal(seen, want) {
				return fmt.Errorf("%s client was given lite topic %s as %q, want %q", l.client, lite, seen, want)
			}
		}
		return nil
	})
}
