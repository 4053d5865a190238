package declare

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// toPrune returns those of the existing names of a kind that are to be deleted. prefix makes a subject of a name. The
// user who runs the command is never deleted.
func (p *plan) toPrune(kind, prefix string, existing []string) []string {
	return p.ifPruning(kind, slices.DeleteFunc(existing, func(name string) bool {
		_, declared := p.declared[prefix+name]
		managed := p.file.manages[kind].has(strings.TrimPrefix(prefix+name, quotaPrefix))
		return declared || !managed || (kind == kindUser && name == p.self)
	}))
}

// ifPruning returns the undeclared objects of a kind with --prune, and otherwise only counts them.
func (p *plan) ifPruning(kind string, extra []string) []string {
	if !p.prune && len(extra) > 0 {
		p.undeclared[kind] += len(extra)
		return nil
	}
	return extra
}

// pruneRules deletes a user's extra rules. Deny rules are deleted last, so that the user gains no permission in
// between.
func (p *plan) pruneRules(u user) {
	wanted := effects(u.Rules)
	present := map[string]string{}
	extra := map[string]rule{}
	for _, old := range p.users[u.Name] {
		described := effects(old.Rules)
		for _, r := range old.Rules {
			if slot := r.slot(); wanted[slot] == "" {
				extra[slot], present[slot] = r, described[slot]
			}
		}
	}
	slots := sortedKeys(extra)
	if !p.file.scoped { // other files may have given the user rules
		slots = p.ifPruning(kindRule, slots)
	}
	if len(slots) > 0 && u.Name == p.self && !u.Super {
		p.refuse(admin.UserSubject+u.Name, "name", "the user who runs this command cannot lose rules; run it as another user")
	}
	for _, denies := range []bool{false, true} {
		for _, slot := range slots {
			if r := extra[slot]; strings.Contains(present[slot], "deny") == denies {
				header := &protocol.ACLHeader{Subject: admin.UserSubject + u.Name, PolicyType: r.policyType(), Resource: r.Resource}
				p.addEverywhere(deleteAccess, admin.Request(protocol.CodeAuthDeleteACL, header, nil),
					&change{Action: actionDelete, Kind: kindRule, Name: u.Name + " " + slot, Details: []string{present[slot]}})
			}
		}
	}
}

func (p *plan) checkDeletions(ctx context.Context, prefix string, names []string) error {
	_, err := check(ctx, p, names, func(_ string, some []string) (c admin.ChangeCheck) {
		for _, name := range some {
			c.Deletions = append(c.Deletions, prefix+name)
		}
		return c
	})
	return err
}

// pruneGroupsAndTopics reports all that is in use at once, so that one run names everything that the file lacks.
func (p *plan) pruneGroupsAndTopics(ctx context.Context) error {
	groups, topics := p.toPrune(kindGroup, "Group:", sortedKeys(p.groups)), p.toPrune(kindTopic, "Topic:", sortedKeys(p.topics))
	if err := errors.Join(p.checkDeletions(ctx, "Group:", groups), p.checkDeletions(ctx, "Topic:", topics)); err != nil || len(p.problems) > 0 {
		return err
	}
	if err := forEach(groups, atOnce, func(name string) error { return p.pruneGroup(ctx, name) }); err != nil {
		return err
	}
	return forEach(topics, atOnce, func(name string) error { return p.pruneTopic(ctx, name) })
}

// deletion is the removal of a topic or consumer group.
type deletion struct {
	subject string
	change  *change
	when    phase
	// obstacle returns why the deletion is refused, or "".
	obstacle func(context.Context) (string, error)
	run      func(context.Context) error
}

// addDeletion looks for an obstacle again just before the deletion, because a question on the terminal or the steps
// before it may have taken long.
func (p *plan) addDeletion(ctx context.Context, d deletion) error {
	p.add(d.when, func(ctx context.Context) error {
		if why, err := d.obstacle(ctx); err != nil {
			return err
		} else if why != "" {
			return errors.New("it was not deleted, because " + why)
		}
		return d.run(ctx)
	}, d.change)
	why, err := d.obstacle(ctx)
	if why != "" {
		p.refuse(d.subject, "", "--prune would delete it, but %s", why)
	}
	return err
}

const acceptLoss = "; add it to the file, or accept the loss with --allow-loss"

func (p *plan) pruneGroup(ctx context.Context, name string) error {
	return p.addDeletion(ctx, deletion{
		subject: "Group:" + name,
		when:    deleteGroups,
		change: &change{
			Action:  actionDelete,
			Kind:    kindGroup,
			Name:    name,
			Details: []string{"with its offsets, retries and dead letters"},
		},
		obstacle: func(ctx context.Context) (string, error) { return p.groupObstacle(ctx, name) },
		run:      func(ctx context.Context) error { return p.each(ctx, admin.DeleteGroup(name, admin.Keep{})) },
	})
}

func (p *plan) groupObstacle(ctx context.Context, name string) (string, error) {
	switch connected, err := p.clientsOf(ctx, name); {
	case err != nil:
		return "", err
	case connected != nil:
		return "it has connected clients; stop them, or add it to the file", nil
	case !p.file.scoped || p.allowLoss:
		return "", nil
	}
	held, err := p.contentOf(ctx, message.RetryTopic(name), message.DLQTopic(name))
	if err != nil || !held.mayBeUnread() {
		return "", err
	}
	return held.whatIsUnread() + acceptLoss, nil
}

func (p *plan) pruneTopic(ctx context.Context, name string) error {
	c := &change{Action: actionDelete, Kind: kindTopic, Name: name}
	return p.addDeletion(ctx, deletion{
		subject: "Topic:" + name,
		when:    deleteTopics,
		change:  c,
		obstacle: func(ctx context.Context) (string, error) {
			held, err := p.contentOf(ctx, name)
			c.Details = []string{"with " + held.summary()}
			if err != nil {
				return "", err
			}
			return p.topicObstacle(ctx, name, held)
		},
		run: func(ctx context.Context) error {
			return p.retry(ctx, func(ctx context.Context) error { return admin.RemoveTopic(ctx, p.Client, p.Name, name) })
		},
	})
}

func (p *plan) topicObstacle(ctx context.Context, name string, held content) (string, error) {
	switch {
	case p.allowLoss || !held.mayBeUnread():
		return "", nil
	case p.file.scoped:
		return held.whatIsUnread() + acceptLoss, nil
	case p.yes:
		return "", nil
	}
	awaited, err := p.isAwaited(ctx, name, held)
	if client.IsUnauthorized(err) {
		return "this user may not see whether its consumers are connected, and " + held.whatIsUnread() + acceptLoss, nil
	}
	if err != nil || !awaited {
		return "", err
	}
	return "connected consumers still have to read it: " + held.whatIsUnread() + acceptLoss, nil
}

// content is what some topics hold in all broker groups.
type content struct {
	loss.Report
	uncounted bool // a leader runs an older release, or the user may not ask it
}

func (c *cluster) contentOf(ctx context.Context, topics ...string) (held content, err error) {
	for _, name := range topics {
		err = errors.Join(err, c.each(ctx, func(ctx context.Context, leader admin.Leader) error {
			part, err := admin.CheckLoss(ctx, leader, loss.Query{Scope: loss.All, Topic: name})
			held.Add(part)
			if errors.Is(err, admin.ErrNoLossCheck) || client.IsUnauthorized(err) {
				held.uncounted = true
				return nil
			}
			return err
		}))
	}
	return held, err
}

func (c content) has(kind loss.Kind) bool {
	return slices.ContainsFunc(c.Items, func(i loss.Item) bool { return i.Kind == kind })
}

func (c content) mayBeUnread() bool {
	return c.uncounted || c.Incomplete || c.Unread+c.Pending > 0 || c.has(loss.Broadcast)
}

func (c content) summary() string {
	if c.uncounted {
		return "its messages"
	}
	return c.Summary()
}

// whatIsUnread describes the first of the reasons for mayBeUnread.
func (c content) whatIsUnread() string {
	if i := slices.IndexFunc(c.Items, func(i loss.Item) bool { return i.Kind != loss.History }); i >= 0 {
		return c.Items[i].String()
	}
	return "its unread messages cannot be counted"
}

// isAwaited reports whether connected consumers have yet to read some of what a topic holds.
func (c *cluster) isAwaited(ctx context.Context, topic string, held content) (bool, error) {
	if held.has(loss.Broadcast) { // only connected consumers are reported as broadcasting
		return true, nil
	}
	groups, err := c.groupsBehind(ctx, topic, held)
	if err != nil {
		return false, err
	}
	for _, group := range groups {
		connected, err := c.clientsOf(ctx, group)
		if err != nil {
			return false, err
		}
		if connected != nil && c.mayRead(connected, topic) {
			return true, nil
		}
	}
	return false, nil
}

// groupsBehind returns the consumer groups that may not have read all that a topic holds.
func (c *cluster) groupsBehind(ctx context.Context, topic string, held content) (groups []string, err error) {
	if held.has(loss.LightQueues) { // no request lists the readers of all light queues of a topic
		return sortedKeys(c.groups), nil
	}
	for _, item := range held.Items {
		if item.Kind == loss.Lag {
			groups = append(groups, item.Group)
		}
	}
	onlyLag := !held.uncounted && !held.Incomplete && held.Pending == 0 && !held.has(loss.NoGroup)
	if onlyLag && held.More == 0 && !slices.Contains(groups, loss.OtherGroup) {
		return groups, nil
	}
	groups = slices.DeleteFunc(groups, func(group string) bool { return group == loss.OtherGroup })
	err = c.each(ctx, func(ctx context.Context, leader admin.Leader) error {
		var readers protocol.GroupList
		err := leader.Query(ctx, protocol.CodeQueryTopicConsumeByWho, &protocol.TopicHeader{Topic: topic}, &readers)
		groups = append(groups, readers.GroupList...)
		if client.IsCode(err, protocol.TopicNotExist) {
			return nil
		}
		return err
	})
	slices.Sort(groups)
	return slices.Compact(groups), err
}

// clientsOf returns nil if a consumer group has no connected clients.
func (c *cluster) clientsOf(ctx context.Context, group string) (connected *protocol.ConsumerConnection, err error) {
	err = c.retry(ctx, func(ctx context.Context) (err error) {
		connected, err = c.Client.Admin().Consumers(ctx, group)
		return err
	})
	if connected == nil || len(connected.ConnectionSet) == 0 {
		return nil, err
	}
	return connected, err
}

// mayRead reports whether clients read a topic. Those that assign their queues may name no topic at all, and the name
// of a light queue does not tell its topic.
func (c *cluster) mayRead(connected *protocol.ConsumerConnection, topic string) bool {
	namesAny := false
	for name := range connected.SubscriptionTable {
		if name == topic || strings.HasPrefix(name, lightadmin.QueuePrefix) {
			return true
		}
		namesAny = namesAny || !c.isSystemTopic(name)
	}
	return !namesAny
}
