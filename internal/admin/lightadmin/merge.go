package lightadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ErrNotFound means that the parent topic of a listing, or the light queue to describe, does not exist.
var ErrNotFound = admin.Definite(errors.New("not found"))

// Source answers for one broker group. Its functions return ErrNotFound if the broker group lacks what a request names.
type Source struct {
	Broker   string
	List     func(context.Context, Request) (Page, error)
	Describe func(context.Context, Request) (Details, error)
}

// Unreachable returns a Source whose requests fail with err.
func Unreachable(broker string, err error) Source {
	return Source{
		Broker:   broker,
		List:     func(context.Context, Request) (Page, error) { return Page{}, err },
		Describe: func(context.Context, Request) (Details, error) { return Details{}, err },
	}
}

// Sources returns the broker groups of a cluster, including those that are expected but not registered. Their requests
// are retried across a fail-over.
func Sources(ctx context.Context, c *client.Client) ([]Source, error) {
	brokers, err := c.Admin().Cluster(ctx, "")
	if err != nil {
		return nil, err
	}
	absent, err := c.Admin().Absent(ctx, "")
	if err != nil {
		return nil, err
	}
	var all []Source
	for _, name := range absent {
		all = append(all, Unreachable(name, errors.New("no member is registered at the NameServer")))
	}
	for _, b := range brokers {
		if leader := admin.RegisteredLeader(c, "", b.Name); !slices.Contains(absent, b.Name) {
			all = append(all, Source{Broker: b.Name, List: retried(leader, List), Describe: retried(leader, Describe)})
		}
	}
	if len(all) == 0 {
		return nil, admin.ErrNoBrokerGroups
	}
	return all, nil
}

func retried[T any](leader admin.Leader, query func(context.Context, admin.Leader, Request) (T, error)) func(context.Context, Request) (T, error) {
	return func(ctx context.Context, r Request) (answer T, err error) {
		found := true
		err = client.Insist(ctx, func() (err error) {
			answer, err = query(ctx, leader, r)
			if found = !client.IsCode(err, protocol.TopicNotExist); !found {
				return nil
			}
			return err
		})
		if !found {
			err = ErrNotFound
		}
		return answer, err
	}
}

// Missing is a broker group that did not answer.
type Missing struct {
	Broker string `json:"broker"`
	Error  string `json:"error"`
}

// Listing is a page of the light queues of several broker groups.
type Listing struct {
	Queues  []Listed  `json:"queues"`         // by name, then by broker group
	Next    string    `json:"next,omitempty"` // the Request.After of the next page, if there is one
	Total   int       `json:"total"`          // the sum of Page.Total
	Missing []Missing `json:"missing,omitempty"`
}

// Listed is a light queue in one broker group.
type Listed struct {
	Broker string `json:"broker"`
	Queue
}

// ListAll returns the first r.Limit names of all broker groups. A broker group that fails is listed in Missing. It is
// an error only if all of them fail.
func ListAll(ctx context.Context, sources []Source, r Request) (Listing, error) {
	pages, missing, err := askAll(sources, func(s Source) (Page, error) { return s.List(ctx, r) })
	l, more := Listing{Queues: []Listed{}, Missing: missing}, false
	for _, page := range pages {
		l.Total, more = l.Total+page.answer.Total, more || page.answer.More
		for _, q := range page.answer.Queues {
			l.Queues = append(l.Queues, Listed{page.broker, q})
		}
	}
	slices.SortStableFunc(l.Queues, func(a, b Listed) int { return strings.Compare(a.Name, b.Name) })
	// Each broker group has sent its first r.Limit names, so none of them has a further name among the first r.Limit of
	// all (invariant 2).
	names := 0
	for i, q := range l.Queues {
		if i == 0 || q.Name != l.Queues[i-1].Name {
			names++
		}
		if names > cmp.Or(r.Limit, LimitDefault) {
			l.Queues, more = l.Queues[:i], true
			break
		}
	}
	if more && len(l.Queues) > 0 {
		l.Next = l.Queues[len(l.Queues)-1].Name
	}
	return l, err
}

// Description is a light queue in all broker groups that have it.
type Description struct {
	Brokers []Described `json:"brokers"` // by name
	Missing []Missing   `json:"missing,omitempty"`
}

// Described is a light queue in one broker group.
type Described struct {
	Broker string `json:"broker"`
	Details
}

// DescribeAll describes a light queue. It treats failures as ListAll does.
func DescribeAll(ctx context.Context, sources []Source, r Request) (Description, error) {
	parts, missing, err := askAll(sources, func(s Source) (Details, error) { return s.Describe(ctx, r) })
	d := Description{Brokers: []Described{}, Missing: missing}
	for _, part := range parts {
		d.Brokers = append(d.Brokers, Described{part.broker, part.answer})
	}
	return d, err
}

type answered[T any] struct {
	broker string
	answer T
	err    error
}

// askAll returns the answers in the order of the broker groups' names. The error is ErrNotFound only if every broker
// group has said so.
func askAll[T any](sources []Source, ask func(Source) (T, error)) (answers []answered[T], missing []Missing, err error) {
	all := make([]answered[T], len(sources))
	var asking sync.WaitGroup
	for i, s := range sources {
		asking.Go(func() {
			answer, err := ask(s)
			all[i] = answered[T]{s.Broker, answer, err}
		})
	}
	asking.Wait()
	slices.SortFunc(all, func(a, b answered[T]) int { return strings.Compare(a.broker, b.broker) })
	var failures []error
	for _, one := range all {
		if one.err == nil {
			answers = append(answers, one)
		} else if !errors.Is(one.err, ErrNotFound) {
			missing, failures = append(missing, Missing{one.broker, one.err.Error()}), append(failures, fmt.Errorf("broker group %s: %w", one.broker, one.err))
		}
	}
	switch {
	case len(answers) == 0 && len(failures) == 0:
		err = ErrNotFound
	case len(failures) == len(all):
		err = client.JoinFailures(len(all), failures)
	}
	return answers, missing, err
}

// DeleteAll is Delete in every broker group.
func DeleteAll(ctx context.Context, c *client.Client, r Request) error {
	return admin.ChangeAll(ctx, c, "", func(ctx context.Context, leader admin.Leader) error {
		if err := Delete(ctx, leader, r); !client.IsCode(err, protocol.TopicNotExist) { // a broker group that lacks the parent topic
			return err
		}
		return nil
	})
}
