package group

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// queueLag is one row of raftmq group lag.
type queueLag struct {
	Topic  string `json:"topic"`
	Broker string `json:"broker"`
	Queue  int32  `json:"queue"`
	Offset int64  `json:"offset"` // the committed offset
	Max    int64  `json:"max_offset"`
	Lag    int64  `json:"lag"`
	// Taken counts the messages in flight: popped and not acknowledged. They are part of Lag.
	Taken int64 `json:"taken,omitempty"`
	// Oldest is the store time of the oldest unconsumed message, and Seconds is its age.
	Oldest  time.Time `json:"oldest,omitzero"`
	Seconds float64   `json:"lag_seconds"`
	// Removed counts the messages that retention removed before they were consumed.
	Removed int64  `json:"removed,omitempty"`
	Client  string `json:"client,omitempty"` // the owner of the queue
	// Backlog divides Lag and the retries in back-off.
	Backlog offset.Backlog `json:"backlog"`
	// Abandoned says that the consumer group no longer reads the topic from these offsets. Alerts ignore such a Lag.
	Abandoned bool `json:"abandoned,omitempty"`

	next offset.Queue // the offset of the oldest unconsumed message
}

func (q *queueLag) queue() client.Queue {
	return client.Queue{Topic: q.Topic, Broker: q.Broker, ID: q.Queue}
}

// lag lists a consumer group's queues in one topic, or in all topics for "".
func (c *cluster) lag(ctx context.Context, group, topic string) ([]queueLag, error) {
	queues, err := admin.ConsumerLag(ctx, c.admin, group, topic)
	rows := make([]queueLag, len(queues))
	for i, q := range queues {
		rows[i] = queueLag{
			Topic:   q.Queue.Topic,
			Broker:  q.Queue.Broker,
			Queue:   q.Queue.ID,
			Offset:  int64(q.Offset),
			Max:     int64(q.Retained.Max),
			Lag:     q.Lag,
			Taken:   q.InFlight,
			Removed: q.Removed,
			Backlog: q.Backlog,
			next:    q.Next(),
		}
	}
	return rows, err
}

// subscriptions returns the subscription records of a consumer group in all broker groups.
func (c *cluster) subscriptions(ctx context.Context, group string) (admin.Subscriptions, error) {
	leaders, err := admin.Registered(ctx, c.client, "")
	if err != nil {
		return admin.Subscriptions{}, err
	}
	return leaders.Subscriptions(ctx, group)
}

// withAbandoned completes the result of lag. Brokers list the queues of an abandoned subscription only if the topic is
// named, so those are added, or marked.
func (c *cluster) withAbandoned(ctx context.Context, group, topic string, queues []queueLag) ([]queueLag, error) {
	records, err := c.subscriptions(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, s := range records.All {
		if s.Abandoned == 0 || (topic != "" && topic != s.Topic) {
			continue
		}
		rows, err := c.lag(ctx, group, s.Topic)
		if err != nil {
			return nil, err
		}
		for i := range rows {
			rows[i].Abandoned = true
		}
		queues = append(slices.DeleteFunc(queues, func(q queueLag) bool { return q.Topic == s.Topic }), rows...)
	}
	return queues, nil
}

// age sets the age of the oldest unconsumed message of each queue, by pulling that message.
func (c *cluster) age(ctx context.Context, all []queueLag) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for i := range all {
		q := &all[i]
		if q.Lag == 0 {
			continue
		}
		g.Go(func() error {
			r := client.NewPullRequest(q.queue(), q.next)
			r.Max, r.LeaderOnly = 1, true
			got, err := c.reader.Pull(ctx, r)
			if client.IsCode(err, protocol.NoPermission) || client.IsCode(err, protocol.FlowControl) { // nobody may read the topic, or it is over quota
				return nil
			}
			if err != nil || len(got.Messages) == 0 {
				return err // retention has just removed the message
			}
			q.Oldest = time.UnixMilli(got.Messages[0].StoreTimestamp)
			q.Seconds = max(0, time.Since(q.Oldest).Seconds())
			return nil
		})
	}
	return g.Wait()
}

// lagWithClients returns the rows of raftmq group lag, with ages and queue owners.
func (c *cluster) lagWithClients(ctx context.Context, group, topic string) ([]queueLag, error) {
	if _, err := c.admin.Group(ctx, group); err != nil {
		return nil, err
	}
	queues, err := c.lag(ctx, group, topic)
	if err == nil && len(queues) == 0 && topic != "" && !lightadmin.IsName(topic) {
		if _, missing := c.client.Route(ctx, topic); errors.Is(missing, client.ErrNoTopic) {
			return nil, missing
		}
	}
	if err == nil {
		queues, err = c.withAbandoned(ctx, group, topic, queues)
	}
	if err == nil {
		err = c.age(ctx, queues)
	}
	if err != nil {
		return nil, err
	}

	consumers, err := c.admin.Consumers(ctx, group)
	if client.IsUnauthorized(err) { // a consumer may see the progress of its consumer group, but not the other clients
		return queues, nil
	}
	if err != nil || consumers == nil {
		return queues, err
	}

	owners := c.owners(ctx, group, topic, consumers.ConnectionSet)
	for i := range queues {
		queues[i].Client = owners[queues[i].queue()]
	}
	return queues, nil
}

// owners returns the client that consumes each queue. It asks the consumers only if the brokers cannot tell, because a
// Java client with one CPU can stall while it answers. Brokers do not track the owners of light queues.
func (c *cluster) owners(ctx context.Context, group, topic string, consumers []protocol.Connection) map[client.Queue]string {
	owners, complete, _ := c.admin.QueueOwners(ctx, group) // after an error it is not complete
	if complete && !lightadmin.IsName(topic) {
		return owners
	}
	for id, r := range c.running(ctx, group, consumers) {
		for _, queue := range r.Queues {
			owners[queue] = id
		}
	}
	return owners
}

// summary is one row of raftmq group list.
type summary struct {
	Group   string `json:"group"`
	Clients int    `json:"clients"`
	Topics  int    `json:"topics"` // that the consumer group has consumed
	Lag     int64  `json:"lag"`
	Retries int64  `json:"retries"`      // lag in the retry topic
	Dead    int64  `json:"dead_letters"` // messages in the dead-letter topic
	// Backlog divides Lag, Retries and the retries in back-off.
	Backlog offset.Backlog `json:"backlog"`
	// Abandoned counts the unread messages of the subscriptions that it has abandoned. They are not part of Lag.
	Abandoned int64 `json:"abandoned,omitempty"`
}

func summaryOf(group string, s admin.GroupSummary) summary {
	return summary{
		Group:     group,
		Clients:   len(s.Clients),
		Topics:    len(s.Topics),
		Lag:       s.Lag,
		Retries:   s.Retries,
		Dead:      s.DeadLetters,
		Backlog:   s.Backlog,
		Abandoned: s.Abandoned,
	}
}

// summarize counts a consumer group's clients, lag, retries and dead letters.
func (c *cluster) summarize(ctx context.Context, group string) (summary, error) {
	s := summary{Group: group}
	consumers, err := c.admin.Consumers(ctx, group)
	if err != nil {
		return s, err
	}
	if consumers != nil {
		s.Clients = len(consumers.ConnectionSet)
	}
	queues, err := c.lag(ctx, group, "")
	if err != nil {
		return s, err
	}
	s.add(queues)
	s.Dead, err = c.held(ctx, message.DLQTopic(group))
	return s, err
}

// add sums the lag of queues, which must be grouped by topic.
func (s *summary) add(queues []queueLag) {
	for i, q := range queues {
		s.Backlog = s.Backlog.Plus(q.Backlog)
		if message.IsRetryTopic(q.Topic) {
			s.Retries += q.Lag
			continue
		}
		s.Lag += q.Lag
		if i == 0 || queues[i-1].Topic != q.Topic {
			s.Topics++
		}
	}
}

// list summarizes all consumer groups. System groups are included only if all is set. It asks for each one that the
// leaders have not summarized.
func (c *cluster) list(ctx context.Context, all bool) ([]summary, error) {
	configs, err := c.admin.Groups(ctx, "")
	if err != nil {
		return nil, err
	}
	configs = slices.DeleteFunc(configs, func(g protocol.SubscriptionGroupConfig) bool { return !all && message.IsSystemGroup(g.GroupName) })

	leaders, err := admin.Registered(ctx, c.client, "")
	if err != nil {
		return nil, err
	}
	names := make([]string, len(configs))
	for i := range configs {
		names[i] = configs[i].GroupName
	}
	sums, err := summariesOf(ctx, leaders, names)
	if err != nil {
		return nil, err
	}

	out := make([]summary, len(configs))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for i, name := range names {
		if s, ok := sums[name]; ok {
			out[i] = summaryOf(name, s)
			continue
		}
		g.Go(func() (err error) {
			if out[i], err = c.summarize(ctx, name); err != nil {
				return err
			}
			records, err := leaders.Subscriptions(ctx, name)
			out[i].Abandoned = records.Abandoned()
			return err
		})
	}
	return out, g.Wait()
}

// summaryRequestsAtOnce lets the leaders work at the same time, and leaves each of them a worker for other requests.
const summaryRequestsAtOnce = 3

// summariesOf is leaders.Summaries with several requests under way.
func summariesOf(ctx context.Context, leaders admin.Leaders, groups []string) (map[string]admin.GroupSummary, error) {
	chunks := slices.Collect(slices.Chunk(groups, admin.SummariesMax))
	parts := make([]map[string]admin.GroupSummary, len(chunks))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(summaryRequestsAtOnce)
	for i, chunk := range chunks {
		g.Go(func() (err error) {
			parts[i], err = leaders.Summaries(ctx, chunk)
			return err
		})
	}
	err, sums := g.Wait(), map[string]admin.GroupSummary{}
	for _, part := range parts {
		maps.Copy(sums, part)
	}
	return sums, err
}
