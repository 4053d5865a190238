package placement

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Create creates or updates a topic in the selected broker groups, as [client.Admin.ChangeTopic] does. It never takes a
// broker group away from a topic, and adds none to an ordered one. If ordered is set, a new topic gets a fixed layout.
// After a failure it can be repeated.
func (c Cluster) Create(ctx context.Context, change client.TopicChange, sel Selection, ordered bool) ([]client.TopicChanged, error) {
	s, err := c.surveyNamed(ctx, change.Name, sel)
	if err != nil {
		return nil, err
	}
	chosen, err := s.choose(sel)
	if err != nil {
		return nil, err
	}
	if err := s.err(); err != nil {
		return nil, err
	}
	_, newest := s.newest()
	isCompacted := newest != nil && newest.Ordered == OrderedByCompaction
	hasNoQueues := func() bool { return newest == nil || (newest.Layout == "" && s.writeQueues().Total() == 0) }
	switch {
	case newest != nil && !isCompacted && kindOf(change).Is(topicattr.Compacted):
		return nil, refuse("topic %s exists, and only a new topic can be compacted; choose another name, or delete the topic first", change.Name)
	case ordered && hasNoQueues():
		return c.createOrdered(ctx, s, change, chosen, sel)
	case ordered && newest.Layout == "" && !isCompacted:
		return nil, s.adviseResize("topic %s exists; only raftmq topic resize can give it a fixed layout", change.Name)
	case isCompacted && newest.Layout != "" && change.WriteQueues != nil && *change.WriteQueues != newest.Write:
		return nil, errCompacted(change.Name) // else ChangeTopic would advise waiting for the consumers of removed queues
	case ordered && sel.isZero():
		chosen = s.groups(isWritable)
	}
	return c.grow(ctx, s, change, chosen)
}

// Expand adds the named broker groups to a topic that is not ordered, or as many as it needs to have sel.Count. The
// zero Selection adds all.
func (c Cluster) Expand(ctx context.Context, topic string, sel Selection) ([]client.TopicChanged, error) {
	s, err := c.surveyFor(ctx, topic, sel)
	if err != nil {
		return nil, err
	}
	if len(s.groups(hasTopic)) == 0 {
		return nil, s.errNoTopic()
	}
	chosen, err := s.choose(sel)
	if err != nil {
		return nil, err
	}
	if len(sel.Names) > 0 {
		chosen = append(chosen, s.groups(isWritable)...)
	}
	return c.grow(ctx, s, client.TopicChange{Name: topic}, chosen)
}

// grow applies change to the broker groups that have write queues of the topic, and copies the topic to the others of
// chosen.
func (c Cluster) grow(ctx context.Context, s *survey, change client.TopicChange, chosen []string) ([]client.TopicChanged, error) {
	present := s.groups(isWritable)
	added := slices.DeleteFunc(slices.Clone(chosen), func(group string) bool { return slices.Contains(present, group) })
	for _, group := range present {
		if isActive(s.status[group]) && !slices.Contains(chosen, group) {
			return nil, s.adviseResize("topic %s has queues in %s; only raftmq topic resize takes a broker group away", s.topic, strings.Join(present, ", "))
		}
	}
	if len(added) > 0 && len(s.groups(hasTopic)) > 0 {
		if err := c.checkGrowth(ctx, s, change, added); err != nil {
			return nil, err
		}
	}
	var leaders []string
	for _, group := range slices.Concat(present, added) { // the first is the example for the new ones
		leaders = append(leaders, s.leaders[group])
	}
	return c.changeTopic(ctx, leaders, change)
}

// checkGrowth returns an error if an existing topic must not get queues in more broker groups.
func (c Cluster) checkGrowth(ctx context.Context, s *survey, change client.TopicChange, added []string) error {
	for _, group := range s.groups(hasTopic) {
		if t := s.status[group].Topic; t.Static {
			return refuse("%s", RemarkStaticQueues(s.topic))
		} else if t.Ordered != "" {
			return s.adviseResize("topic %s is ordered, because %s; more queues would move its keys, so use raftmq topic resize", s.topic, t.Ordered)
		}
		if slices.Contains(added, group) && change.WriteQueues == nil {
			return refuse("broker group %s has topic %s without write queues; add them with raftmq topic create %[2]s --broker %[1]s --queues N",
				group, shell.Quote(s.topic))
		}
	}
	return c.requireHolders(ctx, s) // one that is down may know that the topic is ordered
}

// createOrdered creates the topic without write queues in one broker group, and then gives all their queues at once. So
// no producer ever sees a part of them.
func (c Cluster) createOrdered(ctx context.Context, s *survey, change client.TopicChange, chosen []string, sel Selection) ([]client.TopicChanged, error) {
	write := sel.Queues
	queues := int32(8)
	none := int32(0)
	if change.WriteQueues != nil {
		queues = *change.WriteQueues
	}
	if write == nil {
		write = spread(chosen, int64(queues)*int64(len(chosen)))
	}
	if err := c.checkLayout(ctx, s, write, chosen); err != nil {
		return nil, err
	}

	first, _ := s.newest() // that of an attempt that was interrupted
	if first == "" {
		first = chosen[0]
	}
	change.ReadQueues, change.WriteQueues = &none, &none
	created, err := c.Client.Admin().ChangeTopic(ctx, []string{s.leaders[first]}, change)
	if err != nil {
		return nil, err
	}
	if s.status[first].Topic == nil {
		s.status[first].Topic = &TopicStatus{}
	}
	if err := c.commit(ctx, s, write, Change{Layout: write.String(), Selector: sel.Selector}); err != nil {
		return nil, fmt.Errorf("topic %s may have no queues yet; run the command again: %w", s.topic, err)
	}

	var all []client.TopicChanged
	for _, group := range chosen {
		t := client.TopicChanged{Addr: s.leaders[group], Is: created[0].Is}
		t.Is.ReadQueueNums, t.Is.WriteQueueNums = write[group], write[group]
		all = append(all, t)
		if err := c.call(ctx, t.Addr, CodeStatus, s.topic, StatusRequest{}, nil); err != nil { // makes it sync
			return all, fmt.Errorf("broker group %s gets the topic when it reaches the catalog: %w", group, err)
		}
	}
	return all, nil
}

// GroupQueuesMax is the number of queues that a topic may have in one broker group.
const GroupQueuesMax = 16_384

// checkLayout returns an error if the topic cannot get a fixed layout. groups are all that take part.
func (c Cluster) checkLayout(ctx context.Context, s *survey, l topicattr.Layout, groups []string) error {
	for group, queues := range l {
		if queues > GroupQueuesMax {
			return refuse("broker group %s would have %d queues, at most %d", group, queues, GroupQueuesMax)
		}
	}
	if _, err := topicattr.ParseLayout(l.String()); err != nil {
		return refusal{err}
	}
	if message.IsRetryTopic(s.topic) || message.IsDLQTopic(s.topic) || message.IsSystemTopic(s.topic) {
		return errManaged(s.topic)
	}
	if err := s.requireCatalog(groups); err != nil {
		return err
	}
	if err := c.requirePublished(ctx, message.SelfTestTopic, 0); err != nil && !client.IsCode(err, protocol.TopicNotExist) {
		return err
	}
	return nil
}

// spread divides queues evenly among groups. The first ones get the remainder.
func spread(groups []string, queues int64) topicattr.Layout {
	l, n := topicattr.Layout{}, int64(len(groups))
	for i, group := range groups {
		l[group] = int32((queues + n - 1 - int64(i)) / n)
	}
	return l
}
