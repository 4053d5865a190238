package broker

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/search"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func withoutTailCache(o *Options) { o.Raft.TailCacheBytes = 1 }

// scatter sends count small messages to the four queues of topic T in turn, with gap bytes of another topic after each.
func (g *testGroup) scatter(count, gap int, properties string) {
	for i := range count {
		g.send(0, "T", i%4, properties, "order", protocol.Success)
		g.send(0, "Other", 0, "", strings.Repeat("x", gap), protocol.Success)
	}
}

// fromDisk empties the page cache, and returns what the disk does for read. Earlier readers are forgotten by then.
func (g *testGroup) fromDisk(read func()) vfs.CacheStats {
	time.Sleep(11 * time.Second)
	g.members[0].fs.DropCache()
	read()
	return g.members[0].fs.CacheStats()
}

func TestOldMessagesAreReadInFewRequests(t *testing.T) {
	const count, gap = 512, 22 << 10 // each queue is too sparse for reading all that lies between, but the topic is not
	one(t, withoutTailCache, func(t *testing.T, g *testGroup) {
		const cloud = 500 * time.Microsecond
		g.members[0].fs.SetReadLatency(cloud)
		g.scatter(count, gap, "")
		g.drain(0, "T", 0) // makes the group
		pull := func(queues int) (read int) {
			for next := make([]int64, queues); read < queues*count/4; {
				for queue := range queues {
					_, all := g.pulled(0, pullFields("drain", "T", queue, next[queue]))
					read += len(all)
					next[queue] += int64(len(all))
				}
			}
			return read
		}
		pop := func() (read int) {
			for read < count {
				read += len(g.pop(0, popFields("pop", "T")))
			}
			return read
		}
		find := func() int {
			s := g.members[0].broker.State()
			page, err := search.New(s).Step(t.Context(), s.Topic("T"), msgsearch.Query{Text: "nothing"}, func(*message.Message) bool { return true })
			if err != nil {
				t.Error(err)
			}
			return int(page.Searched)
		}

		const wholeLog = count * (gap + 1024)
		for _, c := range []struct {
			name                             string
			latency                          time.Duration
			read                             func() int
			messages, requestsMax, missesMax int
			bytesMax                         int64
		}{
			{"pulls of all queues read the log in blocks", cloud, func() int { return pull(4) }, count, count / 3, count / 8, wholeLog},
			{"so do pops", cloud, pop, count, count / 3, count / 8, wholeLog},
			{"so does a search", cloud, find, count, count / 3, count / 8, wholeLog},
			{"pulls of one queue ask for just its messages, together", cloud, func() int { return pull(1) }, count / 4, count/4 + 4, count / 32, wholeLog / 10},
			{"a local SSD is not read in blocks", cloud / 10, func() int { return pull(4) }, count, count + 8, count / 8, wholeLog / 4},
		} {
			var messages int
			g.members[0].fs.SetReadLatency(c.latency)
			got := g.fromDisk(func() { messages = c.read() })
			t.Logf("%s: %d messages, %+v", c.name, messages, got)
			if messages != c.messages || got.Requests > c.requestsMax || got.Misses > c.missesMax || got.Read > c.bytesMax {
				t.Errorf("%s: want %d messages with at most %d requests, %d misses and %d bytes", c.name, c.messages, c.requestsMax, c.missesMax, c.bytesMax)
			}
		}
	})
}

func TestDueMessagesAreAskedForTogether(t *testing.T) {
	const count, gap = 96, 70 << 10
	dueIn := func(d time.Duration) string { return fmt.Sprintf("TIMER_DELAY_MS\x01%d\x02", d.Milliseconds()) }
	for _, c := range []struct {
		name, properties string
		dropAfter        time.Duration // they are due after a minute
		missesMax        int
	}{
		{"scheduled messages are read before they are due", dueIn(time.Minute), 30 * time.Second, 0},
		{"scheduled messages that have left the cache again", dueIn(time.Minute), 59 * time.Second, count / 16},
		{"delayed messages and retries", "DELAY\x015\x02", 30 * time.Second, count / 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			one(t, withoutTailCache, func(t *testing.T, g *testGroup) {
				g.members[0].fs.SetReadLatency(500 * time.Microsecond)
				due := time.Now().Add(time.Minute)
				g.scatter(count, gap, c.properties)
				time.Sleep(c.dropAfter)
				g.members[0].fs.DropCache()
				var stalled atomic.Bool
				defer readHook(g.members[0].fs, func() {
					if !time.Now().Before(due) && !stalled.Swap(true) { // so that the others fall due meanwhile
						time.Sleep(time.Second)
					}
				})()
				time.Sleep(time.Until(due) + 3*time.Second)

				got, delivered := g.members[0].fs.CacheStats(), 0
				for queue := range 4 {
					delivered += len(g.drain(0, "T", queue))
				}
				if delivered != count || got.Misses > c.missesMax || got.Requests < count {
					t.Errorf("%d of %d messages were delivered, with %+v", delivered, count, got)
				}
			})
		})
	}
}

func TestHalfMessagesAreAskedForBeforeTheirChecks(t *testing.T) {
	const count = 32
	one(t, withoutTailCache, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		producer := newTransactional(g, 0)
		for i := range count {
			g.half(0, "T", fmt.Sprint("id", i))
			g.send(0, "Other", 0, "", strings.Repeat("x", 70<<10), protocol.Success)
		}
		g.members[0].fs.DropCache()
		g.eventually("the checks", func() bool { return producer.count() >= count })
		if got := g.members[0].fs.CacheStats(); got.Misses > 0 || got.Requests < count {
			t.Errorf("the disk has done %+v", got)
		}
	})
}

func TestLivePopDoesNotWaitForReplays(t *testing.T) {
	const replays = 16
	for name, replay := range map[string]func(g *testGroup, i int){
		"pulls": func(g *testGroup, i int) {
			_, _ = g.try(0, 11, pullFields("late", "T", i%4, int64(i), "maxMsgNums", 1), nil)
		},
		"pops": func(g *testGroup, _ int) {
			_, _ = g.try(0, protocol.CodePopMessage, popFields("late", "T", "maxMsgNums", 1), nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) { o.Raft.TailCacheBytes, o.HotBytes = 64<<10, 64<<10 }, func(t *testing.T, g *testGroup) {
				g.scatter(128, 8<<10, "")
				g.send(0, "Live", 0, "", "first", protocol.Success)
				g.pop(0, popFields("live", "Live"))
				g.pop(0, popFields("late", "T", "maxMsgNums", 1))

				var consumers sync.WaitGroup
				removeHook := g.members[0].fs.AddHook(func(op *vfs.Op) error {
					if op.Kind == vfs.OpRead && strings.Contains(op.Path, "/commitlog/") {
						time.Sleep(time.Second)
					}
					return nil
				})
				for i := range replays {
					consumers.Go(func() { replay(g, i) })
				}
				time.Sleep(100 * time.Millisecond) // the requests have arrived

				g.send(0, "Live", 0, "", "second", protocol.Success)
				began := time.Now()
				if all := g.pop(0, popFields("live", "Live")); len(all) != 1 || time.Since(began) > 100*time.Millisecond {
					t.Errorf("popped %d messages in %v", len(all), time.Since(began))
				}
				removeHook()
				consumers.Wait()
			})
		})
	}
}
