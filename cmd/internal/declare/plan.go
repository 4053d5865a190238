package declare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The kinds of objects and the actions, as the output names them.
const (
	kindTopic = "topic"
	kindGroup = "group"
	kindUser  = "user"
	kindRule  = "rule"
	kindQuota = "quota"

	kindPop       = "pop"
	kindOrderConf = "order_conf"
	kindOverride  = "broker_config"
	kindKV        = "kv"

	actionCreate = "create"
	actionUpdate = "update"
	actionDelete = "delete"
)

// change is what happens to one object.
type change struct {
	Action  string   `json:"action"`
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Details []string `json:"details,omitempty"`
	Done    bool     `json:"done"`
}

func (c *change) String() string {
	sign := map[string]string{actionCreate: "+", actionUpdate: "~", actionDelete: "-"}[c.Action]
	return strings.TrimSuffix(fmt.Sprintf("%s %s %s: %s", sign, c.Kind, c.Name, strings.Join(c.Details, ", ")), ": ")
}

func newChange(kind, name string, exists bool) *change {
	if exists {
		return &change{Action: actionUpdate, Kind: kind, Name: name}
	}
	return &change{Action: actionCreate, Kind: kind, Name: name}
}

// valueChange is the change of an object that is a single value, or "" if it does not exist.
func valueChange(kind, name, old, wanted string) *change {
	c := newChange(kind, name, old != "")
	if wanted == "" {
		c.Action = actionDelete
	}
	c.note("%s", strings.Join(slices.DeleteFunc([]string{old, wanted}, func(value string) bool { return value == "" }), " -> "))
	return c
}

func (c *change) isEmpty() bool { return c.Action == actionUpdate && len(c.Details) == 0 }

// note adds a detail, once for all broker groups.
func (c *change) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.Details, text) {
		c.Details = append(c.Details, text)
	}
}

// compare notes the keys in which two blocks differ, and reports whether there are any.
func (c *change) compare(before, after any) bool {
	was, is := config.DocumentValues(before), config.DocumentValues(after)
	keys := maps.Clone(was)
	maps.Copy(keys, is)
	for _, key := range sortedKeys(keys) {
		if c.Action == actionCreate {
			c.note("%s %s", key, is[key])
		} else if was[key] != is[key] {
			c.note("%s %s -> %s", key, cmp.Or(was[key], "default"), cmp.Or(is[key], "default"))
		}
	}
	return !maps.Equal(was, is)
}

// phase orders the steps: what others refer to comes first, and deletions follow only if all else has succeeded.
type phase int

const (
	putRetention phase = iota // the retention of a broker group, which bounds those of its topics
	putTopicLists
	putTopics
	putGroups
	putSettings
	putAccess
	deleteAccess
	deleteTopics // while the offsets of their consumer groups still show what has been read
	deleteGroups
	switchAccess
	putOwnUser // after which the command's password may be wrong
	phases
)

// step makes some changes. It has its own timeouts.
type step struct {
	changes []*change
	run     func(context.Context) error
}

// listSize is the number of objects in one request.
const listSize = 500

// plan is the difference between a file and a cluster.
type plan struct {
	*cluster
	file      *declaration
	self      string // the user who runs the command
	prune     bool
	yes       bool
	allowLoss bool
	declared  map[string]config.Place // by Topic:NAME, Group:NAME and User:NAME
	// retentionFits has the broker groups that get a new retention, within which are those of all topics in the file.
	retentionFits map[string]bool

	unchanged  int
	undeclared map[string]int // by kind, the objects that only --prune would delete

	mu       sync.Mutex
	steps    [phases][]step
	problems config.Problems
	warnings []string
}

func (p *plan) make(ctx context.Context) error {
	p.declared = map[string]config.Place{}
	p.undeclared = map[string]int{}
	p.retentionFits = map[string]bool{}
	for _, part := range []func(context.Context) error{
		p.planOverrides, p.planTopics, p.planKV, p.planGroups, p.planUsers, p.planQuotas, p.planAccessSwitches, p.pruneGroupsAndTopics,
	} {
		if err := part(ctx); err != nil {
			return fmt.Errorf("%w\nnothing was changed", err)
		}
	}
	return refusal(p.problems)
}

func (p *plan) add(when phase, run func(context.Context) error, changes ...*change) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.steps[when] = append(p.steps[when], step{changes, run})
}

// addEverywhere adds a step that runs an operation in all broker groups.
func (p *plan) addEverywhere(when phase, op admin.Operation, changes ...*change) {
	p.add(when, func(ctx context.Context) error { return p.each(ctx, op) }, changes...)
}

// refuse records a problem with a subject such as Topic:orders, at a key of its block if it has one.
func (p *plan) refuse(subject, key, format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	problem := config.Problem{Message: describeSubject(subject) + ": " + fmt.Sprintf(format, args...)}
	if at, ok := p.declared[subject]; ok {
		problem = at.Problem(key, problem.Message)
	}
	p.problems = append(p.problems, problem)
}

// loses refuses a change that hides or expires messages, or only warns of it with --allow-loss.
func (p *plan) loses(subject, key, what string) {
	if p.allowLoss {
		p.warn("%s: %s", describeSubject(subject), what)
	} else {
		p.refuse(subject, key, "%s; --allow-loss accepts that", what)
	}
}

func describeSubject(subject string) string {
	kind, name, _ := strings.Cut(subject, ":")
	return strings.ToLower(kind) + " " + name
}

func (p *plan) warn(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.warnings, text) {
		p.warnings = append(p.warnings, text)
	}
}

// check has each leader validate the changes that request builds from some of items, and records the refusals. The
// results are by broker group, and empty for an older release.
func check[T any](ctx context.Context, p *plan, items []T, request func(brokerGroup string, some []T) admin.ChangeCheck) (checked, error) {
	results := checked{}
	for some := range slices.Chunk(items, listSize) {
		err := p.each(ctx, func(ctx context.Context, leader admin.Leader) error {
			result := results[leader.Name]
			err := admin.CheckChanges(ctx, leader, request(leader.Name, some), &result)
			results[leader.Name] = result
			if err != nil && unlessUnsupported(err) == nil {
				p.warn("brokers before release 0.8 cannot check changes in advance or compare passwords")
			}
			return unlessUnsupported(err)
		})
		if err != nil {
			return nil, err
		}
	}
	refusals := map[string]string{}
	for _, g := range sortedKeys(results) {
		maps.Copy(refusals, results[g].Refusals)
	}
	for _, subject := range sortedKeys(refusals) {
		p.refuse(subject, "name", "%s", refusals[subject])
	}
	return results, nil
}

type checked map[string]admin.CheckResult

// changes returns the changes of all steps, by kind and name.
func (p *plan) changes() []*change {
	all := []*change{}
	for _, s := range slices.Concat(p.steps[:]...) {
		all = append(all, s.changes...)
	}
	kinds := []string{kindOverride, kindKV, kindTopic, kindOrderConf, kindGroup, kindPop, kindUser, kindRule, kindQuota}
	slices.SortFunc(all, func(a, b *change) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return all
}

func (p *plan) planGroups(ctx context.Context) error {
	var wanted []protocol.SubscriptionGroupConfig
	for _, g := range p.file.Groups {
		p.declared["Group:"+g.Name] = g.At
		old, exists := p.groups.first(g.Name)
		old.ConsumeEnable = old.ConsumeEnable || !exists
		if c := g.config(old); p.planPopModes(&g) || !p.groupChange(c).isEmpty() { // so that the permission for a mode is checked too
			wanted = append(wanted, c)
		}
	}

	results, err := check(ctx, p, wanted, func(g string, some []protocol.SubscriptionGroupConfig) admin.ChangeCheck {
		return admin.ChangeCheck{Groups: p.groupRequests(g, some)}
	})
	for i := range wanted { // brokers drop an attribute that has its default value
		if stored, ok := results[p.brokers[0].Name].GroupAttributes[wanted[i].GroupName]; ok {
			wanted[i].Attributes = stored
		}
	}

	wanted = slices.DeleteFunc(wanted, func(c protocol.SubscriptionGroupConfig) bool { return p.groupChange(c).isEmpty() })
	p.unchanged += len(p.file.Groups) - len(wanted)

	for some := range slices.Chunk(wanted, listSize) {
		var changes []*change
		for _, c := range some {
			changes = append(changes, p.groupChange(c))
			for _, note := range admin.ExplainValues(fmt.Sprintf("retryMaxTimes=%d,retryQueueNums=%d", c.RetryMaxTimes, c.RetryQueueNums)) {
				p.warn("consumer group %s: %s", c.GroupName, note)
			}
			if lite := topicattr.LiteGroupOf(c.Attributes); lite.Parent == "" && lite.Mode() != topicattr.ModeShared {
				p.warn("the lite_mode of consumer group %s has no effect without a lite_parent", c.GroupName)
			} else if parent := lite.Parent; parent != "" && !p.willHave("Topic:"+parent) {
				p.warn("the lite_parent %s of consumer group %s does not exist%s", parent, c.GroupName, p.suggest("Topic:"+parent))
			}
		}
		p.addEverywhere(putGroups, func(ctx context.Context, leader admin.Leader) error {
			list := protocol.SubscriptionGroupList{GroupConfigList: p.groupRequests(leader.Name, some)}
			return admin.Request(protocol.CodeUpdateAndCreateSubscriptionGroupList, nil, list.Encode())(ctx, leader)
		}, changes...)
	}
	return err
}

// groupChange compares a consumer group in all broker groups. One that its clients have created exists only where they
// read, and counts as having the default settings elsewhere.
func (p *plan) groupChange(wanted protocol.SubscriptionGroupConfig) *change {
	c := newChange(kindGroup, wanted.GroupName, p.groups[wanted.GroupName] != nil)
	for _, b := range p.brokers {
		var before group
		if old, ok := p.groups[c.Name][b.Name]; ok {
			before = groupOf(old)
		}
		c.compare(before, groupOf(wanted))
	}
	return c
}

func (p *plan) groupRequests(brokerGroup string, wanted []protocol.SubscriptionGroupConfig) (requests []protocol.SubscriptionGroupConfig) {
	for _, c := range wanted {
		c.Attributes = attributeChanges(p.groups[c.GroupName][brokerGroup].Attributes, c.Attributes)
		requests = append(requests, c)
	}
	return requests
}
