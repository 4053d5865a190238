package fulldisk

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	reminders = "reminders" // receives the scheduled messages
	// reminderDelay outlasts several passes over the log.
	reminderDelay = 5 * time.Minute
	reminderLevel = 9 // has that delay
	// fullTimeMax is how long the disks may stay full after a backlog was consumed, or after a burst.
	fullTimeMax = 10 * time.Second
	// pauseMax is how long requests may fail for any reason, such as a fail-over.
	pauseMax = 45 * time.Second
	// storedOverhead is what a kept message takes besides its body, at most.
	storedOverhead = 400
)

var smallMessages = flag.Int("small-messages", 400, "number of kept messages in a row after which their bodies are large")

// extraMiB makes room for the key index of many small messages: up to 10 MiB for each broker group.
var extraMiB = flag.Int64("extra-mib", 0, "additional disk space for each broker group")

// keptKind is a kind of message that a full disk must not lose.
type keptKind struct {
	name       string
	sentTo     string
	readFrom   string
	properties func(number int) string
	reconsumed int32
}

var keptKinds = []keptKind{
	{name: "unread", sentTo: quiet, readFrom: quiet},
	{name: "dead letters", sentTo: message.RetryTopic(consumers), readFrom: message.DLQTopic(consumers), reconsumed: 17},
	{name: "compacted", sentTo: table, readFrom: table, properties: func(number int) string {
		return message.SetProperty("", message.PropertyKeys, fmt.Sprint(number))
	}},
	{name: "scheduled", sentTo: reminders, readFrom: reminders, properties: func(int) string {
		return message.SetProperty("", "TIMER_DELAY_MS", fmt.Sprint(reminderDelay.Milliseconds()))
	}},
	{name: "delay level", sentTo: reminders, readFrom: reminders, properties: func(int) string {
		return message.SetProperty("", "DELAY", fmt.Sprint(reminderLevel))
	}},
	{name: "open transactions", sentTo: quiet, readFrom: quiet, properties: func(int) string { return halfProperties }},
}

var halfProperties = message.SetProperty(message.SetProperty("", message.PropertyTransaction, "true"), message.PropertyProducerGroup, "shop")

// end commits or rolls back a transaction, naming it as a stock client does.
func (c *cluster) end(g *simcluster.Group, half client.SendResult, outcome int32) error {
	_, position, err := message.ParseOffsetID(half.OffsetID)
	c.Must(err)
	h := protocol.EndTransactionHeader{ProducerGroup: "shop", HalfOffset: int64(half.QueueOffset), Position: int64(position),
		Outcome: outcome, MsgID: half.UniqueID}
	_, err = c.Client.Invoke(c.Ctx, g.Leader().Address, protocol.CodeEndTransaction, &h, nil)
	return err
}

// promise is a history in which the messages that must be kept take up to a third of the smallest disk.
type promise struct {
	*cluster
	rng     *rand.Rand
	kept    map[client.Queue][]int // the numbers of the acknowledged messages
	numbers int
	kinds   int // the index of the next in keptKinds
	commits []func()
	down    *simcluster.Node

	longestPause time.Duration
}

// With "refuse", sends go on while the messages that must be kept take less than a third of the disk above its
// reserve, and resume once that is true again. None of those messages is lost. Replays and an upgrade change nothing.
func TestSendsGoOnWhileKeptMessagesTakeAThirdOfTheDisk(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*histories; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 3))
			groups, nodes := 1+rng.IntN(4), 1+2*int(seed%2)
			diskMiB := int64(groups)*(6+*extraMiB) + 4 + rng.Int64N(12)
			sizes := []int64{diskMiB, diskMiB + rng.Int64N(4), diskMiB * (1 + rng.Int64N(3))}[:nodes]
			rng.Shuffle(nodes, func(i, j int) { sizes[i], sizes[j] = sizes[j], sizes[i] })
			t.Logf("%d broker groups on disks of %v MiB", groups, sizes)
			simulate(t, simcluster.Options{Layout: simcluster.Shared(groups, nodes), Seed: seed}, func(c *cluster) {
				p := &promise{cluster: c, rng: rng, kinds: int(seed), kept: map[client.Queue][]int{}}
				capacity := int(diskMiB*mib - reserve)
				if seed%3 == 2 {
					upgrade := c.asEarlierRelease()
					c.start(sizes...)
					p.traffic(capacity / 3)
					upgrade()
				} else {
					c.start(sizes...)
				}
				p.run(capacity)
			})
		})
	}
}

func (p *promise) run(capacity int) {
	for name, attributes := range map[string]string{quiet: "", reminders: "", table: "+cleanup.policy=COMPACTION"} {
		p.Must(p.Client.Admin().CreateTopic(p.Ctx, simcluster.Name, client.TopicSpec{Name: name, ReadQueues: 1, Attributes: attributes}))
	}
	phases := 1 + p.rng.IntN(4)
	for range phases {
		p.keep(capacity / 3 / phases)
		p.maybeCrash()
		p.traffic(p.rng.IntN(2) * p.rng.IntN(capacity/2))
	}
	allDue := time.Now().Add(reminderDelay)

	if group := []string{"", consumers, "newcomer"}[p.rng.IntN(3)]; group != "" {
		p.replay(group, func() {})
	}

	p.T.Log("a backlog fills the disks, and is consumed")
	p.sendPause = time.Duration(p.rng.IntN(2)) * 50 * time.Millisecond
	if p.numbers%2 == 0 {
		p.rewind()
	}
	p.fill(0)
	p.maybeCrash()
	for _, g := range p.Groups {
		p.commit(g)
	}
	before := p.longestPause
	p.traffic(capacity / 2)
	resumed := p.longestPause
	p.longestPause = before
	p.maybeCrash()
	p.traffic(capacity)

	p.Groups[0].Boot()
	p.awaitRecovery()
	for _, commit := range p.commits {
		commit()
	}
	for q := range p.kept {
		if q.Topic == reminders {
			p.Pass(max(time.Until(allDue), 0))
		}
		p.Retry(func() error { return p.checkKept(q) })
	}
	p.T.Logf("%d messages were kept; sends resumed within %v, and otherwise paused for at most %v", p.numbers, resumed, p.longestPause)
}

// keep sends size bytes of one kind, to one broker group or to all, in a burst or mixed with other traffic.
func (p *promise) keep(size int) {
	kind, groups := keptKinds[p.kinds%len(keptKinds)], p.Groups
	p.kinds += p.rng.IntN(len(keptKinds))
	if p.rng.IntN(2) == 0 {
		groups = groups[p.rng.IntN(len(groups)):][:1]
	}
	body, dilution := make([]byte, []int{64, 2 << 10, 8 << 10, 16 << 10, 32 << 10}[p.rng.IntN(5)]), []int{0, 0, 1, 4}[p.rng.IntN(4)]
	p.T.Logf("%s: %d KiB in bodies of %d bytes to %d broker groups, among %d times as much traffic", kind.name, size>>10, len(body), len(groups), dilution)
	other := 0
	for i := 0; ; i++ {
		if i == *smallMessages {
			body = make([]byte, bodyBytes)
		}
		if size -= len(body) + storedOverhead; size < 0 {
			return
		}
		g := groups[i%len(groups)]
		p.numbers++
		binary.BigEndian.PutUint32(body, uint32(p.numbers))
		h := protocol.SendMessageHeader{ProducerGroup: "shop", Topic: kind.sentTo, ReconsumeTimes: kind.reconsumed, MaxReconsumeTimes: 16}
		if kind.properties != nil {
			h.Properties = kind.properties(p.numbers)
		}
		p.insist(g, func() error {
			resp, err := p.Client.Invoke(p.Ctx, g.Leader().Address, protocol.CodeSendMessage, &h, body)
			if err == nil && h.Properties == halfProperties {
				var sent protocol.SendMessageResponseHeader
				p.Must(sent.Decode(resp.Ext))
				half := client.SendResult{OffsetID: sent.MsgID, QueueOffset: offset.Queue(sent.QueueOffset)}
				p.commits = append(p.commits, func() { p.insist(g, func() error { return p.end(g, half, message.FlagCommit) }) })
			}
			return err
		})
		q := client.Queue{Topic: kind.readFrom, Broker: g.Name}
		p.kept[q] = append(p.kept[q], p.numbers)
		other += dilution * len(body)
		p.traffic(other)
		other %= bodyBytes
	}
}

// traffic sends size bytes that are consumed at once, at one interval a second.
func (p *promise) traffic(size int) {
	for range size / bodyBytes {
		g := p.Groups[p.rng.IntN(len(p.Groups))]
		p.insist(g, func() error { return p.send(g, 0) })
		p.commit(g)
		p.Pass(time.Second * bodyBytes / interval)
	}
}

func (p *promise) commit(g *simcluster.Group) {
	if acked := p.acked[g]; len(acked) > 0 {
		p.insist(g, func() error { return p.Client.CommitOffset(p.Ctx, consumers, queueOf(g), acked[len(acked)-1]+1) })
	}
}

// insist fails the test unless a request succeeds within pauseMax, and is refused for at most fullTimeMax of it.
func (p *promise) insist(g *simcluster.Group, request func() error) {
	p.T.Helper()
	const retryPause = 250 * time.Millisecond
	began, full := time.Now(), time.Duration(0)
	for err := request(); err != nil; err = request() {
		if time.Since(began) > pauseMax || full > fullTimeMax {
			s := g.Leader().Broker().Status().Raft
			p.T.Fatalf("%s, with the log from %d to %d and %d bytes free: %v", g.Name, s.FirstPosition, s.NextPosition, g.Leader().Node.FreeBytes(), err)
		}
		p.Pass(retryPause)
		if isDiskFull(err) {
			if full == 0 {
				p.T.Logf("%s refuses a request at %s, keepUnread %v: %v", g.Name, began.Format(time.TimeOnly), p.keepUnread, err)
			}
			full += retryPause
			p.longestPause = max(p.longestPause, full)
		}
	}
}

// replay has a consumer group read the log from its start, twice as fast as new messages arrive, until it has caught
// up. A new consumer group is deleted afterwards. each is called after each round of sends.
func (p *promise) replay(group string, each func()) {
	p.T.Logf("%s reads from the first message", group)
	if group != consumers {
		p.createGroup(group)
		defer p.Retry(func() error { return p.Client.Admin().DeleteGroup(p.Ctx, simcluster.Name, group, true) })
	}
	next := map[*simcluster.Group]offset.Queue{}
	for _, g := range p.Groups {
		p.insist(g, func() (err error) { next[g], err = p.Client.MinOffset(p.Ctx, queueOf(g)); return err })
	}
	for isBehind := true; isBehind; each() {
		isBehind = false
		for _, g := range p.Groups {
			p.insist(g, func() error { return p.Client.CommitOffset(p.Ctx, group, queueOf(g), next[g]) })
			p.insist(g, func() error { return p.send(g, 0) })
			if group != consumers {
				p.commit(g)
			}
			end := p.acked[g][len(p.acked[g])-1] + 1
			next[g] = min(next[g]+2, end)
			isBehind = isBehind || next[g] < end
			p.Pass(time.Second * bodyBytes / interval)
		}
	}
	for _, g := range p.Groups {
		p.commit(g)
	}
}

// rewind makes all consumed messages unread again.
func (p *promise) rewind() {
	p.T.Log("the consumer group starts again")
	for _, g := range p.Groups {
		p.insist(g, func() error { return p.Client.CommitOffset(p.Ctx, consumers, queueOf(g), 0) })
	}
}

// maybeCrash may crash the node of a leader. One of three nodes stays down until the next crash, and may return
// with an empty disk.
func (p *promise) maybeCrash() {
	if p.rng.IntN(2) == 0 {
		return
	}
	if p.down != nil {
		isWiped := p.rng.IntN(2) == 0
		if isWiped {
			p.T.Logf("%s is wiped", p.down.Name)
			p.down.Wipe()
		}
		p.down.Boot()
		for _, g := range p.Groups {
			for _, m := range g.Members {
				if isWiped && m.Node == p.down {
					m.Rejoin()
				}
			}
		}
		p.Pass(20 * time.Second)
	}
	n := p.Groups[p.rng.IntN(len(p.Groups))].Leader().Node
	p.T.Logf("%s crashes", n.Name)
	n.Crash()
	if len(p.Nodes) == 1 {
		n.Boot()
	} else {
		p.down = n
	}
}

// pullAll returns all that the leader has of a queue.
func (c *cluster) pullAll(q client.Queue) (all []*message.Message, err error) {
	puller := c.Client.NewPullConsumer(message.ToolsConsumerGroup)
	for next, more := offset.Queue(0), true; more; {
		request := client.NewPullRequest(q, next)
		request.LeaderOnly = true
		result, err := puller.Pull(c.Ctx, request)
		if err != nil {
			return nil, err
		}
		all = append(all, result.Messages...)
		next, more = result.Next, result.Next > next && result.Next < result.Bounds.Max
	}
	return all, nil
}

// checkKept returns an error unless the leader has all acknowledged messages of a queue.
func (p *promise) checkKept(q client.Queue) error {
	all, err := p.pullAll(q)
	if err != nil {
		return err
	}
	found := map[int]bool{}
	for _, m := range all {
		found[int(binary.BigEndian.Uint32(m.Body))] = true
	}
	for _, number := range p.kept[q] {
		if !found[number] {
			return fmt.Errorf("%v lacks message %d, and has %d of %d", q, number, len(found), len(p.kept[q]))
		}
	}
	return nil
}
