package declare

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// table has the objects of one kind, by name and then by broker group.
type table[T any] map[string]map[string]T

func (t table[T]) put(name, brokerGroup string, value T) {
	if t[name] == nil {
		t[name] = map[string]T{}
	}
	t[name][brokerGroup] = value
}

// first returns an object as the first broker group has it.
func (t table[T]) first(name string) (value T, found bool) {
	if t[name] == nil {
		return value, false
	}
	return t[name][sortedKeys(t[name])[0]], true
}

// within returns the objects in a scope. prefix makes a subject of a name.
func (t table[T]) within(s scope, prefix string) table[T] {
	inside := maps.Clone(t)
	maps.DeleteFunc(inside, func(name string, _ map[string]T) bool { return !s.has(prefix + name) })
	return inside
}

func sortedKeys[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }

// cluster is what the broker groups have, without system topics and system consumer groups.
type cluster struct {
	placement.Cluster
	timeout time.Duration // the time limit of each step
	brokers []client.ClusterBroker
	addrs   map[string]string // by broker group, its leader at the start; the client follows a fail-over

	topics table[protocol.TopicConfig]
	routes map[string]client.Route // only routes show fixed layouts
	groups table[protocol.SubscriptionGroupConfig]
	users  table[user]
	quotas table[quotaBlock]

	popModes table[popMode] // by consumer group and then by topic; a mode holds in all broker groups
	// The topics and consumer groups of implicit.go, which are not among the others until they are included.
	implicitTopics table[protocol.TopicConfig]
	implicitGroups table[protocol.SubscriptionGroupConfig]

	// These are read only where they are needed.
	overrides  table[string]
	namespaces []string      // the namespaces of kv
	hashes     table[[]byte] // the hashes of passwords
	unlisted   []string      // the broker groups whose release cannot list these three
	kv         table[string] // by namespace and then by key
}

// flags are shared by both commands.
type flags struct {
	command.Client
	cluster string
}

func (f *flags) add(cmd *cobra.Command, env command.Environment) {
	f.Client.Add(cmd, env)
	cmd.Flag("timeout").Usage = "maximum time to keep trying each step"
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "`CLUSTER` name, if the NameServers know several")
}

// read asks all broker groups. Without one of them, an export would be incomplete and a plan wrong.
func (f *flags) read(ctx context.Context, via *client.Client) (*cluster, error) {
	c := &cluster{
		Cluster:        placement.Cluster{Client: via, Name: f.cluster},
		timeout:        f.Timeout,
		addrs:          map[string]string{},
		routes:         map[string]client.Route{},
		topics:         table[protocol.TopicConfig]{},
		groups:         table[protocol.SubscriptionGroupConfig]{},
		users:          table[user]{},
		quotas:         table[quotaBlock]{},
		popModes:       table[popMode]{},
		overrides:      table[string]{},
		hashes:         table[[]byte]{},
		kv:             table[string]{},
		implicitTopics: table[protocol.TopicConfig]{},
		implicitGroups: table[protocol.SubscriptionGroupConfig]{},
	}

	if err := c.retry(ctx, c.findBrokers); err != nil {
		return nil, err
	}
	for _, b := range c.brokers {
		c.addrs[b.Name] = b.Leader()
	}
	for _, op := range []admin.Operation{c.readTopics, c.readGroups, c.readPopModes, c.readUsers, c.readQuotas} {
		if err := c.each(ctx, op); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *cluster) findBrokers(ctx context.Context) (err error) {
	if c.brokers, err = c.Client.Admin().Cluster(ctx, c.Name); err != nil {
		return err
	}
	switch absent, err := c.Client.Admin().Absent(ctx, c.Name); {
	case err != nil:
		return err
	case len(absent) > 0:
		return fmt.Errorf("all broker groups must be up, but no member of %s is registered; see: raftmq cluster status", strings.Join(absent, ", "))
	case len(c.brokers) == 0 && c.Name != "":
		return admin.Definite(fmt.Errorf("no broker of cluster %q is registered", c.Name))
	case len(c.brokers) == 0:
		return admin.ErrNoBrokerGroups
	}
	for _, b := range c.brokers {
		if first := c.brokers[0].Cluster; b.Cluster != first {
			return admin.Definite(command.Usagef("the NameServers know the clusters %s and %s; choose one with --cluster", first, b.Cluster))
		} else if b.Leader() == "" {
			return fmt.Errorf("broker group %s has no leader; see: raftmq cluster status", b.Name)
		}
	}
	return nil
}

// retry repeats a step through a fail-over.
func (c *cluster) retry(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := command.WithTimeout(ctx, c.timeout)
	defer cancel()
	return admin.Retry(ctx, c.Client, func() error { return step(ctx) })
}

// each runs an operation in one broker group after the other.
func (c *cluster) each(ctx context.Context, op admin.Operation) error {
	leaders := admin.Leaders{Policy: admin.Policy{Retry: true, Timeout: c.timeout}}
	for _, b := range c.brokers {
		leaders.All = append(leaders.All, admin.RegisteredLeader(c.Client, c.Name, b.Name))
	}
	return leaders.Each(ctx, op).Err()
}

func (c *cluster) isSystemTopic(name string) bool {
	return command.IsSystemTopic(name, c.brokers) || message.IsSystemTopic(name)
}

func (c *cluster) readTopics(ctx context.Context, leader admin.Leader) error {
	var all protocol.TopicConfigSerializeWrapper
	err := leader.Query(ctx, protocol.CodeGetAllTopicConfig, nil, &all)
	for name, t := range all.TopicConfigTable {
		if isImplicitTopic(name) {
			c.implicitTopics.put(name, leader.Name, t)
		} else if !c.isSystemTopic(name) {
			c.topics.put(name, leader.Name, t)
		}
	}
	return err
}

func (c *cluster) readGroups(ctx context.Context, leader admin.Leader) error {
	var all protocol.SubscriptionGroupWrapper
	err := leader.Query(ctx, protocol.CodeGetAllSubscriptionGroupConfig, nil, &all)
	for name, g := range all.SubscriptionGroupTable {
		if message.IsSystemGroup(name) {
			c.implicitGroups.put(name, leader.Name, g)
		} else if !isMigrationGroup(name) {
			c.groups.put(name, leader.Name, g)
		}
	}
	return err
}

func (c *cluster) readUsers(ctx context.Context, leader admin.Leader) error {
	var users protocol.UserList
	var acls protocol.ACLList
	if err := leader.Query(ctx, protocol.CodeAuthListUser, &protocol.UserListHeader{}, &users); err != nil {
		return unlessUnsupported(err)
	}
	if err := leader.Query(ctx, protocol.CodeAuthListACL, &protocol.ACLListHeader{}, &acls); err != nil {
		return err
	}
	rules := map[string][]rule{}
	for _, acl := range acls {
		rules[acl.Subject] = rulesOf(acl)
	}
	for _, u := range users {
		c.users.put(u.Username, leader.Name, user{
			Name:     u.Username,
			Super:    u.UserType == admin.UserTypes[true],
			Disabled: unlessDefault(u.UserStatus == "disable", false),
			Rules:    rules[admin.UserSubject+u.Username],
		})
	}
	return nil
}

func (c *cluster) readQuotas(ctx context.Context, leader admin.Leader) error {
	quotas, err := admin.ListQuotas(ctx, leader, "")
	for _, q := range quotas {
		c.quotas.put(q.Subject, leader.Name, quotaOf(q.Subject, q.Limits))
	}
	return unlessUnsupported(err)
}

func unlessUnsupported(err error) error {
	if client.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil
	}
	return err
}

// readRoutes fills c.routes for some topics.
func (c *cluster) readRoutes(ctx context.Context, cmd *cobra.Command, topics []string) error {
	bar := newProgress(cmd, "reading", len(topics))
	defer bar.clear()
	var mu sync.Mutex
	return forEach(topics, atOnce, func(name string) error {
		defer bar.add(1)
		return c.retry(ctx, func(ctx context.Context) error {
			route, err := c.Client.RefreshRoute(ctx, name)
			if errors.Is(err, client.ErrNoTopic) {
				return c.confirmUnrouted(ctx, name)
			}
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				c.routes[name] = *route
			}
			return err
		})
	})
}

// confirmUnrouted returns an error unless a topic has a reason to have no route: it was just deleted, or has no queues.
func (c *cluster) confirmUnrouted(ctx context.Context, name string) error {
	t, err := c.Client.Admin().TopicAt(ctx, c.addrs[sortedKeys(c.topics[name])[0]], name)
	if err == nil && t != nil && t.WriteQueueNums > 0 {
		return fmt.Errorf("the NameServer has no route of topic %s yet", name)
	}
	return err
}

// hasSubject reports whether the subject of a quota exists, or is one that the brokers create.
func (c *cluster) hasSubject(text string) bool {
	switch s, _ := admin.ParseQuotaSubject(text); s.Kind {
	case admin.QuotaTopic:
		return c.topics[s.Name] != nil || c.isSystemTopic(s.Name)
	case admin.QuotaGroup:
		return c.groups[s.Name] != nil || message.IsSystemGroup(s.Name) || isMigrationGroup(s.Name)
	default:
		return c.users[s.Name] != nil
	}
}

// atOnce is the number of topics or consumer groups that are worked on at the same time.
const atOnce = 16

// forEach calls do for up to limit items at a time. After an error it lets the running calls finish, and starts no
// more.
func forEach[T any](items []T, limit int, do func(T) error) error {
	running, failed := errgroup.WithContext(context.Background())
	running.SetLimit(limit)
	for _, item := range items {
		running.Go(func() error {
			if failed.Err() != nil {
				return nil
			}
			return do(item)
		})
	}
	return running.Wait()
}
