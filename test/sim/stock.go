package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/test/history"
	"github.com/raftmq/raftmq/test/stock"
)

// Producers that know a group under all its names, as Java's do. A message keeps its unique id over all attempts, and
// is stored once if the topic has a de-duplication window (checker K23).
// Those that choose the queue by a key find the same one whatever happens (K7).

const (
	stockKeys  = 6                // of one producer
	stockLimit = 10 * time.Second // how long an application goes on with one message
)

// stockLoad runs the producers that retry as RocketMQ's Java client does.
type stockLoad struct{ *load }

func (l stockLoad) start() {
	work := func(name string, send func(*producer, *stock.Producer)) {
		l.run(name, func(cl *client.Client, r *rand.Rand) {
			p := &producer{name: l.named(name), rng: r}
			java := &stock.Producer{Client: cl, Group: p.name, Topic: topic, Poll: time.Duration(1+r.IntN(6)) * time.Second, Limit: stockLimit}
			for l.pause(r, 100*time.Millisecond) {
				if java.Ready(l.ctx) {
					send(p, java)
				}
			}
		})
	}
	work("keyed0", l.sendKeyed)
	work("keyed1", l.sendKeyed)
	work("anywhere", l.sendAnywhere)
	work("reuse", l.sendReusing())
	work("twice", l.sendTwice(20*time.Millisecond))
	for i := range 4 {
		work(fmt.Sprint("later", i), l.sendTwice(4*time.Second))
	}
}

// sendKeyed sends the next message of a key.
func (l stockLoad) sendKeyed(p *producer, java *stock.Producer) {
	key := fmt.Sprint("key", p.rng.IntN(stockKeys))
	s, m := l.begin(p)
	s.Client, s.Ordered, s.Once = p.name+"/"+key, true, true
	l.sendStock(java, s, &stock.Message{Body: m.Body}, java.ByKey(key))
}

func (l stockLoad) sendAnywhere(p *producer, java *stock.Producer) {
	s, m := l.begin(p)
	s.Once = true
	l.sendStock(java, s, &stock.Message{Body: m.Body}, java.Another(p.rng.IntN(1000)))
}

// sendReusing sends one message object again and again, each time with another body. Its id stays the same.
func (l stockLoad) sendReusing() func(*producer, *stock.Producer) {
	object := &stock.Message{}
	return func(p *producer, java *stock.Producer) {
		s, m := l.begin(p)
		s.Once, object.Body = true, m.Body
		l.sendStock(java, s, object, java.Another(p.rng.IntN(1000)))
	}
}

// sendTwice sends one message object, and when that is answered, again about after later. Without a de-duplication
// window these are two messages.
func (l stockLoad) sendTwice(after time.Duration) func(*producer, *stock.Producer) {
	return func(p *producer, java *stock.Producer) {
		first, m := l.begin(p)
		first.Once = true
		object, queue := &stock.Message{Body: m.Body}, java.Another(p.rng.IntN(1000))
		l.sendStock(java, first, object, queue)
		if first.Outcome != history.OK || !l.pause(p.rng, after) {
			return
		}
		again := recordSend(l.c, topic, first.Value, first.Client)
		again.Once = true
		l.sendStock(java, again, object, queue)
		again.Echo = again.Outcome == history.OK && again.Queue == first.Queue && again.Offset == first.Offset
	}
}

func (l stockLoad) sendStock(java *stock.Producer, s *history.Send, m *stock.Message, choose stock.Selector) {
	res, err := java.Send(context.Background(), m, choose)
	l.end(s, res, err)
}
