package deadletter

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	view "github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Properties of a message that was sent again: the dead letter that it was, and the run of the command. Without the
// latter a broker could take what is sent once more for a retry of the first.
const (
	propertyDeadLetter = message.PropertyDeadLetter
	propertyResent     = "DEAD_LETTER_RESENT"
)

// propertyLightOffset is what brokers add to a message that is read from a light queue.
const propertyLightOffset = "INNER_MULTI_QUEUE_OFFSET"

const (
	// resendFor is how long a message is tried: a new leader comes within seconds.
	resendFor = 20 * time.Second
	// compressAbove is the body size above which Java producers compress. A body that was compressed may be too long
	// otherwise.
	compressAbove = 4 << 10
)

// resendAtOnce is how many messages are under way at a time.
const resendAtOnce = 16

// Resender sends dead letters again.
type Resender struct {
	Reader  Reader
	ToTopic bool // it sends to the topic of origin, so that every group gets it; else to the group's retry topic
	Again   bool // also what was sent again before
	Dry     bool // only look what would be sent

	producer *client.Producer
	started  string // when this run began
	keys     admin.KeyRouter
	unfit    unfit
	gone     sync.Map // topics that letters came from and no NameServer knows, with the error that says so

	looking      wait.Lock // guards looked and diverted, and is held during a request
	looked       bool
	diverted     error // see arrived
	sent, before atomic.Int64
}

var (
	errNoOrigin   = errors.New("its original topic is unknown")
	errCompressed = errors.New("its body uses an unknown compression type")
	errLightPop   = errors.New("it was popped from a light queue, whose pops do not read the retry topic; use raftmq group reset --topic with that light queue")
)

// Run sends what the reader finds. After an error it may be run again: what was sent is found by its mark. A letter
// that cannot be sent holds up no other; the error at the end names the first of them. A dry run leaves them out.
func (s *Resender) Run(ctx context.Context, show func(*Letter) error) error {
	s.start()
	err := s.Reader.Read(ctx, func(all []Found) error {
		return s.together(slices.DeleteFunc(all, s.cameBack), func(f *Found) (bool, error) { return s.one(ctx, f) }, show)
	})
	if err == nil && s.unfit.count > 0 && !s.Dry {
		err = fmt.Errorf("%d cannot be sent, the first: %w", s.unfit.count, s.unfit.first)
	}
	return err
}

func (s *Resender) start() {
	s.started, s.looking = time.Now().Format(time.RFC3339Nano), wait.NewLock()
	s.producer = s.Reader.Client.NewProducer(client.ProducerOptions{
		Group:         view.ProducerGroup,
		RetryFor:      resendFor,
		RetryWaitMax:  time.Second,
		CompressAbove: compressAbove,
		NoAutoCreate:  s.ToTopic,
	})
}

// Redeliver sends m, a message of an ordinary topic in a broker group, to the consumer group of r as a dead letter is
// resent.
func Redeliver(ctx context.Context, r Reader, broker string, m *message.Message) error {
	s := Resender{Reader: r, Again: true}
	if err := s.Check(ctx); err != nil {
		return err
	}
	s.start()
	_ = client.Decompress(m)                                     // an unknown compression is refused below
	f := Found{View(client.Queue{Broker: broker, ID: -1}, m), m} // no dead letter has this queue in its mark
	f.Topic = m.Topic
	_, err := s.one(ctx, &f)
	return err
}

// together sends some letters at the same time, and shows those that were sent.
func (s *Resender) together(all []Found, one func(*Found) (sent bool, err error), show func(*Letter) error) error {
	var g errgroup.Group // one that fails ends no other: what became of each is known
	g.SetLimit(resendAtOnce)
	left := make([]bool, len(all))
	for i := range all {
		g.Go(func() (err error) {
			if left[i], err = one(&all[i]); err != nil {
				err = fmt.Errorf("dead letter %s: %w", s.mark(&all[i].Letter), err)
			}
			if s.isUnfit(err) {
				s.unfit.add(err)
				return nil
			}
			return err
		})
	}
	err := g.Wait()
	for i := range all {
		if left[i] {
			if failed := show(&all[i].Letter); failed != nil {
				return errors.Join(err, failed)
			}
		}
	}
	return err
}

// unfit are the letters that cannot be sent.
type unfit struct {
	mu    sync.Mutex
	count int
	first error
}

func (u *unfit) add(err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.count++
	if u.first == nil {
		u.first = err
	}
}

// isUnfit reports whether err concerns one letter, or the topic that it came from: that may be deleted.
func (s *Resender) isUnfit(err error) bool {
	for _, target := range []error{errNoOrigin, errUnverified, errCompressed, errLightPop, client.ErrMessage} {
		if errors.Is(err, target) {
			return true
		}
	}
	return client.IsCode(err, protocol.MessageIllegal) || (s.ToTopic && errors.Is(err, client.ErrNoRoute))
}

// Sent returns how many messages this run has sent, or would send in a dry run, and how many an earlier run had sent.
func (s *Resender) Sent() (now, before int64) { return s.sent.Load(), s.before.Load() }

// one sends a dead letter, unless it was sent before. It reports whether it did, or would.
func (s *Resender) one(ctx context.Context, f *Found) (sent bool, err error) {
	if s.ToTopic {
		if f, err = s.verified(ctx, f); err != nil {
			return false, err
		}
	}
	m, err := s.message(f)
	if err != nil {
		return false, err
	}

	if !s.Again {
		was, err := s.wasSent(ctx, m.Topic, f)
		if err != nil || was {
			if was {
				s.before.Add(1)
			}
			return false, err
		}
	}

	if !s.Dry {
		if why, gone := s.gone.Load(m.Topic); gone {
			return false, why.(error)
		}
		r, err := s.send(ctx, f, m)
		if errors.Is(err, client.ErrNoRoute) {
			s.gone.Store(m.Topic, err)
		}
		if err == nil {
			err = s.arrived(ctx, r)
		}
		if err != nil {
			return false, err
		}
	}
	s.sent.Add(1)
	return true, nil
}

// send sends m, which is made of f. A consumer that pops reads its retry topic only in the broker groups of the
// original topic. So m stays in the broker group of f, even if that is being retired, unless the topic has left it.
func (s *Resender) send(ctx context.Context, f *Found, m *client.Message) (client.SendResult, error) {
	if s.ToTopic {
		key := client.KeyOf(f.Message.Properties)
		if key.MessageGroup == "" && key.LiteTopic == "" {
			asking, cancel := context.WithTimeout(ctx, s.Reader.Timeout)
			defer cancel()
			if q, err := s.keys.Queue(asking, s.Reader.Client, m); err != nil {
				return client.SendResult{}, err
			} else if q != nil {
				return s.producer.SendTo(ctx, *q, m)
			}
		}
		if route, err := s.Reader.Client.Route(ctx, m.Topic); err == nil && route.FixedLayout == "" { // else Send finds the queue
			if q, ok := route.QueueOf(key); ok {
				return s.producer.SendTo(ctx, q, m)
			}
		}
		return s.producer.Send(ctx, m)
	}
	target := client.Queue{Topic: f.Message.Topic, Broker: f.Broker}
	read, err := s.readQueues(ctx, f.Topic)
	if err != nil {
		return client.SendResult{}, err
	}
	if len(read) > 0 && !slices.ContainsFunc(read, func(q client.Queue) bool { return q.Broker == f.Broker }) {
		target = read[f.Offset%int64(len(read))]
	}
	return s.producer.SendBeside(ctx, target, m)
}

// readQueues returns the queues that the consumers of a topic read, and none if there is no such topic.
func (s *Resender) readQueues(ctx context.Context, topic string) (queues []client.Queue, _ error) {
	if message.ValidateTopic(topic) != nil {
		return nil, nil
	}
	err := s.Reader.ask(ctx, func(ctx context.Context) error {
		route, err := s.Reader.Client.Route(ctx, topic)
		if err == nil {
			queues = route.ReadQueues()
		} else if !errors.Is(err, client.ErrNoRoute) {
			return err
		}
		return nil
	})
	return queues, err
}

// mark names a dead letter: of two groups each has its own of one message.
func (s *Resender) mark(l *Letter) string {
	return fmt.Sprintf("%s/%s/%d/%d", s.Reader.Group, l.Broker, l.Queue, l.Offset)
}

// ours are the properties that brokers and clients write for one delivery.
var ours = []string{
	message.PropertyWait, message.PropertyDelay, message.PropertyRealTopic, message.PropertyRealQueueID,
	message.PropertyTransaction, message.PropertyProducerGroup,
	message.PropertyReconsumeTime, message.PropertyMaxReconsumeTimes, message.PropertyRegion, message.PropertyTraceOn,
	message.PropertyUniqueKey, message.PropertyCluster,
	message.PropertyPopCheckpoint, message.PropertyTimerDelaySec, message.PropertyTimerDelayMillis,
	message.PropertyTimerDeliverMillis, message.PropertyStartDeliverTime, message.PropertyDLQOriginTopic,
	message.PropertyDLQOriginMessageID, message.PropertyCheckImmunitySecond, "MIN_OFFSET", "MAX_OFFSET",
}

// message builds the message that resends a dead letter, with its body, key, tag, id and all application properties.
func (s *Resender) message(f *Found) (*client.Message, error) {
	p := message.ParseProperties(f.Message.Properties)
	m := &client.Message{
		Topic:      message.RetryTopic(s.Reader.Group),
		Body:       f.Message.Body,
		Flag:       f.Message.Flag,
		Properties: p,
		UniqueID:   f.ID,
	}

	poppedFrom := p[message.PropertyDLQOriginTopic]
	for _, name := range ours {
		delete(p, name)
	}
	switch {
	case f.Encoding == EncodedRaw:
		return nil, errCompressed
	case f.Topic == "" && s.ToTopic:
		return nil, errNoOrigin
	case s.ToTopic:
		m.Topic = f.Topic
		delete(p, message.PropertyRetryTopic)
	case p[propertyLightOffset] != "" && poppedFrom != "":
		return nil, errLightPop
	case f.Topic != "":
		p[message.PropertyRetryTopic] = f.Topic // consumers see it there
	}

	p[propertyDeadLetter], p[propertyResent] = s.mark(&f.Letter), s.started
	if m.UniqueID == "" {
		m.UniqueID = p[propertyDeadLetter]
	}
	return m, nil
}

// copiesMax is how many messages with the id of a dead letter are looked at.
const copiesMax = 64

// wasSent looks for a copy of a dead letter in a topic.
func (s *Resender) wasSent(ctx context.Context, topic string, f *Found) (bool, error) {
	copies, err := s.withID(ctx, topic, cmp.Or(f.ID, s.mark(&f.Letter)))
	return slices.ContainsFunc(copies, func(c *message.Message) bool { return s.isCopyOf(f, c) }), err
}

// A restore or a recovery raises the offsets of a queue to the clock in microseconds, so by more than renumberMin, and
// by a multiple of renumberUnit (renumberQueues in docs/format/state.md).
const renumberUnit, renumberMin = 256, 1 << 16

// isCopyOf reports whether c, which has the id of a dead letter, has its mark, or the one that it had before a restore.
// Whoever retries a copy keeps the mark.
func (s *Resender) isCopyOf(f *Found, c *message.Message) bool {
	mark, _ := message.Property(c.Properties, propertyDeadLetter)
	then := f.Letter
	then.Offset, _ = strconv.ParseInt(mark[strings.LastIndexByte(mark, '/')+1:], 10, 64)
	shift := f.Offset - then.Offset
	renumbered := shift > renumberMin && shift%renumberUnit == 0 && c.StoreTimestamp >= f.Died.UnixMilli() && bytes.Equal(c.Body, f.Message.Body)
	return mark == s.mark(&then) && (shift == 0 || renumbered)
}

// withID returns the messages of a topic that have a unique id, the newest first.
func (s *Resender) withID(ctx context.Context, topic, id string) (found []*message.Message, err error) {
	err = s.Reader.ask(ctx, func(ctx context.Context) (err error) {
		// The end is later than any message, and another one each time: a broker does not answer a question again that comes
		// by way of another member soon after.
		end := math.MaxInt64 - time.Now().UnixMicro()
		found, err = s.Reader.Client.Admin().QueryMessages(ctx,
			&protocol.QueryMessageHeader{Topic: topic, Key: id, MaxNum: copiesMax, EndTimestamp: end, UniqueKey: true})
		if client.IsCode(err, protocol.TopicNotExist) {
			return nil
		}
		return err
	})
	return found, err
}

// ErrOrderly says why a group does not get its dead letters by way of its retry topic.
var ErrOrderly = errors.New("consumes in order, so brokers move messages that are sent to its retry topic to the dead-letter queue")

// unreadError is ErrOrderly for a consumer group that does not read its retry topic.
type unreadError struct{ group, reason string }

func (e unreadError) Error() string {
	return "consumer group " + e.group + " " + e.reason + ", and does not read its retry topic"
}

func (unreadError) Is(target error) bool { return target == ErrOrderly }

// Check refuses a retry topic that nobody reads, or that would give everything back, as far as the consumers say how
// they consume.
func (s *Resender) Check(ctx context.Context) error {
	if s.ToTopic {
		return nil
	}
	return s.Reader.ask(ctx, s.orderly)
}

func (s *Resender) orderly(ctx context.Context) error {
	admin := s.Reader.Client.Admin()
	switch g, err := admin.Group(ctx, s.Reader.Group); {
	case g != nil && g.Attributes[topicattr.AttributeLiteParent] != "":
		return unreadError{s.Reader.Group, "consumes lite topics"}
	case g != nil && topicattr.Broadcasts(g.Attributes):
		return unreadError{s.Reader.Group, "broadcasts"}
	case g == nil && !errors.Is(err, client.ErrNoGroup) && !client.IsCode(err, protocol.NoPermission):
		return err
	}
	consumers, err := admin.Consumers(ctx, s.Reader.Group)
	if err != nil || consumers == nil {
		return err
	}
	for _, c := range consumers.ConnectionSet {
		if r, err := admin.Running(ctx, s.Reader.Group, c.ClientID); err == nil && r.Orderly {
			return fmt.Errorf("consumer group %s %w", s.Reader.Group, ErrOrderly)
		}
	}
	return nil
}

// arrived looks once where a message to the group has come to, since not every consumer says how it consumes.
func (s *Resender) arrived(ctx context.Context, r client.SendResult) error {
	if s.ToTopic {
		return nil
	}
	s.looking.Lock()
	defer s.looking.Unlock()
	if !s.looked {
		s.looked = true
		m, err := s.Reader.Client.Admin().ViewMessage(ctx, r.OffsetID, r.Addr)
		if err == nil && message.IsDLQTopic(m.Topic) {
			s.diverted = fmt.Errorf("consumer group %s %w", s.Reader.Group, ErrOrderly)
		}
	}
	return s.diverted
}

// cameBack reports whether a dead letter is what a broker made of one that was sent again, without a consumer: the
// first is still there.
func (s *Resender) cameBack(f Found) bool {
	return f.Attempts == 0 && strings.HasPrefix(f.Properties[propertyDeadLetter], s.Reader.Group+"/")
}
