package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/client"
)

// RegisteredLeader returns a Leader that asks the NameServers who leads a broker group of a cluster, or of any cluster
// for "".
func RegisteredLeader(c *client.Client, cluster, group string) Leader {
	return LeaderOf(c, group, nil, func(ctx context.Context) ([]string, error) {
		brokers, err := c.Admin().Cluster(ctx, cluster)
		if err != nil {
			return nil, err
		}
		for i := range brokers {
			if b := &brokers[i]; b.Name == group && b.Leader() != "" {
				return []string{b.Leader()}, nil
			}
		}
		return nil, errors.New("it has no leader; see: raftmq cluster status")
	})
}

// ChangeErr is Err for an operation that changes something. If the change reached only some broker groups, the error
// says so.
func (all Results) ChangeErr() error {
	err, done := all.Err(), len(all.Names(Done))
	if err == nil || done == 0 {
		return err
	}
	applied := fmt.Sprintf("%d of %d broker groups", done, len(all))
	if unknown := all.Names(Unknown); len(unknown) > 0 {
		applied += ", and possibly to " + strings.Join(unknown, ", ")
	}
	return fmt.Errorf("%w\nthe change was applied to %s; run the command again for the rest", err, applied)
}

// ErrNoBrokerGroups means that the NameServer lists no broker group that the client may use.
var ErrNoBrokerGroups = errors.New("no broker group is registered; see: raftmq cluster status")

// Leaders are the broker groups in which a tool makes a change.
type Leaders struct {
	All    []Leader
	Policy Policy
}

// Registered returns the broker groups of a cluster that the client may use, or those of all clusters for "". They are
// sorted by name, and operations on them are retried after a fail-over.
func Registered(ctx context.Context, c *client.Client, cluster string) (Leaders, error) {
	l := Leaders{Policy: Policy{Retry: true}}
	brokers, err := c.Admin().Cluster(ctx, cluster)
	for _, b := range brokers {
		l.All = append(l.All, RegisteredLeader(c, cluster, b.Name))
	}
	if err == nil && len(brokers) == 0 {
		err = ErrNoBrokerGroups
		if cluster != "" {
			err = fmt.Errorf("no broker of cluster %q is registered", cluster)
		}
	}
	return l, err
}

// Names returns the names of the leaders.
func (l Leaders) Names() (names []string) {
	for _, leader := range l.All {
		names = append(names, leader.Name)
	}
	return names
}

// Each is EachLeader for l.
func (l Leaders) Each(ctx context.Context, op Operation) Results {
	return EachLeader(ctx, l.All, l.Policy, op)
}

// ChangeAll runs an idempotent operation in the Registered broker groups. It also fails if an expected broker group is
// not registered, because that broker group misses the change.
func ChangeAll(ctx context.Context, c *client.Client, cluster string, op Operation) error {
	return c.Admin().Everywhere(ctx, cluster, func() error {
		leaders, err := Registered(ctx, c, cluster)
		if err != nil {
			return err
		}
		return leaders.Change(ctx, op).ChangeErr()
	})
}

// Definite marks an error that was concluded from the answers of all registered broker groups, such as a name that none
// of them knows.
func Definite(err error) error { return definite{err} }

type definite struct{ error }

func (e definite) Unwrap() error { return e.error }

// Retry is [client.Insist], but does not retry an unknown name or a Definite error while all broker groups
// are in the routes: waiting cannot change these.
func Retry(ctx context.Context, c *client.Client, do func() error) error {
	var final error
	retried := client.Insist(ctx, func() error {
		err := do()
		if errors.As(err, new(*client.NotFoundError)) || errors.As(err, new(definite)) {
			if missing, failed := c.Admin().Unrouted(ctx, ""); failed == nil && len(missing) == 0 {
				final, err = err, nil
			}
		}
		return err
	})
	return cmp.Or(final, retried)
}

// NoTopic returns the error for a topic that does not exist.
func NoTopic(name string) error {
	return client.ObjectTopic.NotFound(name, fmt.Errorf("there is no topic %s; raftmq topic list shows the existing topics", name))
}
