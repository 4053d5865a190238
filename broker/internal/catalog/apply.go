package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// applyOrder matters when a sync takes several entries: users exist before authentication is enabled, and a
// subscription is in place before its topic can get a message. Unknown kinds come first.
var applyOrder = []string{catalogserver.KindAccess, catalogserver.KindSetting, catalogserver.KindGroupDeletion,
	catalogserver.KindConsumerGroup, catalogserver.KindLifetime, catalogserver.KindSubscription, catalogserver.KindTopic}

// apply proposes what was fetched, in entries of bounded size, and waits until they are applied. from is the position
// that the fetch started at.
func (s *session) apply(from state.CatalogPosition, fetched *catalogserver.Response) error {
	to := state.CatalogPosition{
		Epoch:    fetched.Epoch,
		Lineage:  s.deps.Node.Lineage(),
		Revision: fetched.Revision,
		Version:  from.Version,
	}
	if to == from && !fetched.Complete {
		return nil
	}

	u := s.newUpdate()
	u.keepTopics = from.Lineage != to.Lineage || fetched.KeepTopics
	if from.Revision == 0 && !s.Joining() { // the catalog may have lost what an interrupted first sync has copied
		u.keepTopics = true
	}
	search, cancel := context.WithTimeout(s.ctx, searchTimeMax)
	defer cancel()
	u.usedSinceDeletion, u.groupUsedSince = s.usedSinceDeletion(search, u.fetched, fetched.Now), s.groupUsedSince(search, fetched.Now)
	if fetched.Replace { // the first entry may empty the copy
		u.held = catalogserver.Index(s.deps.State.CatalogCopy().Records("")).Get
		from.Epoch = to.Epoch
		from.Lineage = to.Lineage
		from.Revision = 0
	}

	rest := u.differences(fetched)
	for p := from; ; p.Version++ {
		var batch []*state.CatalogRecord
		if batch, rest = catalogserver.NextBatch(rest); len(rest) == 0 {
			p.Lineage, p.Revision = to.Lineage, to.Revision
		}
		span, err := u.commands(batch)
		if err != nil {
			return err
		}
		if len(rest) > 0 && from.Revision > 0 && s.hasIdentity() {
			batch = append(slices.Clip(batch), u.target(to))
		} else if u.held(catalogserver.TargetKey) != nil {
			batch = append(slices.Clip(batch), &state.CatalogRecord{CatalogKey: catalogserver.TargetKey})
		}

		entry := append(state.AppendSyncCatalog(nil, p, batch, uint16(span.count)), span.bytes...)
		results, err := rpc.ProposeAndWait(s.ctx, s.deps.Proposer.ProposeReserved, entry, 1+span.count)
		if err != nil {
			return err
		}
		for _, r := range results {
			if r.Code != state.OK && r.Code != state.NoSuchTopic && r.Code != state.NoSuchGroup {
				return fmt.Errorf("revision %d of the catalog was not applied: %w", to.Revision, rpc.ResultError(r))
			}
		}

		if slices.ContainsFunc(batch, func(rec *state.CatalogRecord) bool {
			isUnsubscribe := rec.Kind == catalogserver.KindSubscription && rec.Value == ""
			isOwnFilters := rec.Kind == catalogserver.KindFilters && rec.Scope == s.deps.Config.Name
			return isUnsubscribe || isOwnFilters || rec.Kind == catalogserver.KindLifetime
		}) {
			s.SubscriptionsChanged() // the consumer group may still be subscribed here, or have other filters by now
		}
		if len(rest) == 0 {
			return nil
		}
	}
}

// update turns the response to one fetch into commands.
type update struct {
	state      *state.State
	config     *settings.Config
	held       func(state.CatalogKey) *state.CatalogRecord // the copy
	fetched    map[state.CatalogKey]*state.CatalogRecord
	inUse      func(group, topic string) bool
	room       int  // for more topics
	keepTopics bool // the broker group was restored or recovered, perhaps to get a deleted topic back (invariant 2)

	usedSinceDeletion func(topic state.CatalogKey) bool // nil unless the records come from the catalog
	groupUsedSince    func(string, GroupDeletion) bool  // the same
}

func (c *Catalog) newUpdate() *update {
	return &update{
		state:   c.deps.State,
		config:  c.deps.Config,
		held:    c.deps.State.CatalogCopy().Get,
		fetched: catalogserver.Records{},
		room:    c.deps.TopicsMax - c.deps.State.TopicCount(),
		inUse:   c.deps.InUse,
	}
}

// target returns the record which says that the copy is on its way to a position.
func (u *update) target(to state.CatalogPosition) *state.CatalogRecord {
	k := catalogserver.HistoryKey
	history := catalogserver.HistoryIn(catalogserver.Records{k: cmp.Or(u.fetched[k], u.held(k))}, to.Epoch)
	return &state.CatalogRecord{CatalogKey: catalogserver.TargetKey, Value: history.Head().ID, Revision: to.Revision}
}

// rank orders the records of a sync. A stamp never precedes its record. Those that describe the copy as a whole change
// with its revision, in the last entry.
func rank(rec *state.CatalogRecord) int {
	switch k := rec.CatalogKey; {
	case k == catalogserver.HistoryKey || k == catalogserver.OwnerKey:
		return len(applyOrder) + 1
	case catalogserver.IsStamp(k):
		return len(applyOrder)
	}
	return slices.Index(applyOrder, rec.Kind)
}

// differences returns the records and tombstones that the broker group has not applied yet, in the order in which to
// apply them.
func (u *update) differences(resp *catalogserver.Response) (records []*state.CatalogRecord) {
	for _, rec := range resp.Records {
		u.fetched[rec.CatalogKey] = rec
		held := u.held(rec.CatalogKey)
		isNew := held == nil && rec.Value != ""
		isChanged := held != nil && held.Revision != rec.Revision
		if resp.Replace || isNew || isChanged {
			records = append(records, rec)
		}
	}
	if resp.Complete {
		gone := map[state.CatalogKey]bool{}
		// An adopted broker group may have access texts and settings that were never in the catalog.
		for _, rec := range append(u.state.CatalogCopy().Records(""), textRecords(u.state, u.config.Name)...) {
			if k := rec.CatalogKey; u.fetched[k] == nil && !gone[k] {
				gone[k], records = true, append(records, &state.CatalogRecord{CatalogKey: k})
			}
		}
	}
	slices.SortFunc(records, func(a, b *state.CatalogRecord) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)),
			cmp.Compare(min(len(a.Value), 1), min(len(b.Value), 1)), // deletions first: they make room, and take permissions away
			cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Name, b.Name))
	})
	catalogserver.UserFirst(records)
	return records
}

// commandList is a sequence of encoded commands.
type commandList struct {
	bytes []byte
	count int
}

func (l *commandList) add(command []byte) { l.bytes, l.count = append(l.bytes, command...), l.count+1 }

// commands returns the commands that put records into effect. Records of unknown kinds and of other broker groups have
// none.
func (u *update) commands(records []*state.CatalogRecord) (commandList, error) {
	var head, tail commandList // users and settings change in one command each, ahead of the rest
	texts, values := map[string]string{}, map[string]string{}
	for _, rec := range records {
		if !catalogserver.Concerns(rec.CatalogKey, u.config.Name) {
			continue
		}
		var err error
		switch rec.Kind {
		case catalogserver.KindAccess:
			texts[rec.Name] = rec.Value
		case catalogserver.KindSetting:
			values[rec.Name] = rec.Value
		case catalogserver.KindGroupDeletion:
			u.groupDeletion(&tail, rec)
		case catalogserver.KindConsumerGroup:
			err = u.consumerGroup(&tail, rec)
		case catalogserver.KindSubscription:
			err = u.subscription(&tail, rec)
		case catalogserver.KindLifetime:
			u.lifetime(&tail, rec)
		case catalogserver.KindTopic:
			err = u.topic(&tail, rec)
		}
		if err != nil {
			return head, fmt.Errorf("%s %s in the catalog does not decode: %w", rec.Kind, rec.Name, err)
		}
	}

	if len(texts) > 0 {
		head.add(state.AppendPutAccess(nil, u.state.Access().Version, texts))
	}
	if len(values) > 0 {
		head.add(state.AppendPutSettings(nil, values))
	}
	if values[settings.KeyAutoTopic] == "true" {
		head.add(state.AppendPutTopic(nil, topics.Template(u.config), true))
	}
	return commandList{append(head.bytes, tail.bytes...), head.count + tail.count}, nil
}

// consumerGroup keeps the offsets of a deleted consumer group. They belong to this broker group, which deletes them
// when it gets the request itself, or a GroupDeletion.
func (u *update) consumerGroup(l *commandList, rec *state.CatalogRecord) error {
	if rec.Value == "" {
		l.add(state.AppendDeleteGroup(nil, rec.Name, false))
		return nil
	}
	var g state.Group
	if err := json.Unmarshal([]byte(rec.Value), &g); err != nil {
		return err
	}
	if old := u.state.Group(g.Name); old != nil {
		g.Attributes = topics.WithGroupAnnotations(g.Attributes, old)
	}
	l.add(state.AppendPutGroup(nil, g, false))
	if t, differs := topics.ResizedRetry(u.state, &g); differs {
		l.add(state.AppendPutTopic(nil, t, false))
	}
	return nil
}

// subscription marks a consumer group as subscribed if this broker group does not have the topic, or got it after the
// subscription (invariant 3). For an older topic, package offsets decides where it starts.
func (u *update) subscription(l *commandList, rec *state.CatalogRecord) error {
	if held := u.held(rec.CatalogKey); rec.Value == "" || (held != nil && *held == *rec) {
		return nil
	}
	since, err := strconv.ParseUint(rec.Value, 10, 64)
	if err != nil {
		return err
	}
	topic, group, _ := strings.Cut(rec.Name, "/")
	k := topicKey(u.config.Name, topic)
	placed := cmp.Or(u.fetched[k], u.held(k))
	isDeletedOrNewer := placed != nil && (placed.Value == "" || placed.Created > since)
	if u.state.Topic(topic) == nil || isDeletedOrNewer {
		l.add(state.AppendStartOffsets(nil, []state.OffsetCommit{{Group: group, Topic: topic, Queue: state.WholeTopic, Offset: state.Undecided}}))
	}
	return nil
}

// lifetime ends a subscription that has ended in the cluster, unless a consumer has returned to it. Where the topic
// exists, its deletion does that.
func (u *update) lifetime(l *commandList, rec *state.CatalogRecord) {
	topic, group, _ := strings.Cut(rec.Name, "/")
	switch end := catalogserver.LifetimeOf(rec); {
	case end.Ended == 0, end == catalogserver.LifetimeOf(u.held(rec.CatalogKey)), u.state.FeatureLevel() < state.LevelSafeguards:
	case end.TopicDeleted && u.state.Topic(topic) != nil, u.inUse(group, topic):
	default:
		l.add(state.AppendEndSubscription(nil, group, topic, end.Ended, !end.TopicDeleted))
	}
}

// topic deletes the topic if the one that the copy knows has been deleted, even if there is a new one of that name. A
// topic that was created on first use is not in the copy, and keeps its messages.
func (u *update) topic(l *commandList, rec *state.CatalogRecord) error {
	held := u.held(rec.CatalogKey)
	deleted := held != nil && held.Created != rec.Created && !u.keepTopics
	var own *state.Topic
	if deleted && u.usedSinceDeletion != nil && u.usedSinceDeletion(rec.CatalogKey) {
		deleted = false
		if own = u.state.Topic(rec.Name); own != nil {
			if catalogserver.IsConfined(held) {
				own = remnant(*own)
			}
			if u.state.FeatureLevel() >= state.LevelHardening {
				own = marked(*own, kept)
			}
			l.add(state.AppendPutTopic(nil, *own, false))
		}
	}
	if deleted {
		l.add(state.AppendDeleteTopic(nil, rec.Name))
	}

	if rec.Value == "" {
		return nil
	}
	var t state.Topic
	if err := json.Unmarshal([]byte(rec.Value), &t); err != nil {
		return err
	}
	ifAbsent := t.Attributes[topicattr.AttributeUnplaced] != ""
	if ifAbsent && !deleted {
		if own = cmp.Or(own, u.state.Topic(t.Name)); own != nil { // it may have more queues here, with messages
			t, ifAbsent = *own, false
		} else if u.room--; u.room < 0 {
			return nil
		}
	}

	t.Attributes = topicattr.With(t.Attributes, topicattr.AttributeUnplaced, "")
	l.add(state.AppendPutTopic(nil, unmarked(t), ifAbsent))
	return nil
}
