package console

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/http"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// leaders makes a change in several broker groups: through the local member if there is one, else at the leader.
type leaders struct {
	local    localMembers
	topology *topology
	dial     func(ctx context.Context, address string) (net.Conn, error)
	logger   hclog.Logger
}

// target is a broker group in which a change is made.
type target struct {
	admin.Leader                   // takes the requests that change something
	client       *client.Client    // for queries, which go to address
	address      string            // "" if no leader is registered
	inspector    *broker.Inspector // of the local member, or nil
}

// groupChange changes one broker group. It must be idempotent, and wait until the local member has applied it.
type groupChange func(ctx context.Context, to target) error

// changePolicy retries a change across a fail-over.
var changePolicy = admin.Policy{Retry: true, Timeout: readTimeout}

// apply makes a change in the named broker groups, or in all of the cluster if there are no names. An error means that nothing was changed.
func (l *leaders) apply(r *http.Request, names []string, change groupChange) (admin.Results, error) {
	var nameServers []string
	for _, n := range l.local.registrations() {
		nameServers = append(nameServers, n.Address)
	}
	c, err := client.New(client.Options{NameServers: nameServers, Dial: l.dial, AccessKey: r.Header.Get(headerAccessKey), SecretKey: r.Header.Get(headerSecretKey)})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var known map[string][]string
	if len(nameServers) > 0 {
		if known, err = l.local.lookupLeaders(r.Context(), c); err != nil {
			return nil, say("groups_unknown", "nothing was changed, because no NameServer could list the broker groups: {why}", "why", err.Error())
		}
	}
	groups := l.topology.groups()
	if known != nil {
		groups = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(groups, maps.Keys(known)))))
	}
	for _, name := range names {
		if !slices.Contains(groups, name) {
			return nil, badParameter{"groups", say("no_group", "there is no broker group {group}", "group", name)}
		}
	}
	var all []admin.Leader
	targets := map[string]target{}
	for _, group := range groups {
		if len(names) > 0 && !slices.Contains(names, group) {
			continue
		}
		if m := l.local.recovered(group); m == nil {
			targets[group] = l.remoteTarget(r, c, group, slices.Sorted(slices.Values(known[group])))
		} else {
			o, err := newOperator(m, r, group)
			if err != nil {
				return nil, err
			}
			defer o.client.Close()
			targets[group] = o.target(m.Inspector())
		}
		all = append(all, targets[group].Leader)
	}
	return admin.EachLeader(serverContext(r), all, changePolicy, func(ctx context.Context, observed admin.Leader) error {
		to := targets[observed.Name]
		to.Leader = observed
		return change(ctx, to)
	}), nil
}

// remoteTarget returns the target for a broker group without a local member. Requests carry the caller's host for the audit log.
func (l *leaders) remoteTarget(r *http.Request, c *client.Client, group string, known []string) target {
	leader := admin.LeaderOf(c, group, known, func(ctx context.Context) ([]string, error) {
		found, err := l.local.lookupLeaders(ctx, c)
		if err == nil && len(found[group]) == 0 {
			err = errNoLeader(group)
		}
		return slices.Sorted(slices.Values(found[group])), err
	})
	host := cmp.Or(callerOf(r).clientHost, hostOf(r.RemoteAddr))
	to := target{client: c, Leader: admin.Leader{Name: group, Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
		return leader.Invoke(ctx, code, forwardedHeader{header, host}, body)
	}}}
	if len(known) > 0 {
		to.address = known[0]
	}
	return to
}

func errNoLeader(group string) error {
	return &causedSentence{say("no_leader", "broker group {group} has no serving leader", "group", group), client.ErrNoRoute}
}

// Changed is the response to a change in several broker groups that succeeded in at least one.
type Changed struct {
	Results []GroupResult `json:"results"`
}

// GroupResult is the outcome of a change in one broker group.
type GroupResult struct {
	Group   string   `json:"group"`
	Status  string   `json:"status"` // done, failed, or unknown if the change may have been applied
	Failure *Failure `json:"failure,omitempty"`
}

var statusNames = map[admin.Status]string{admin.Done: "done", admin.Failed: "failed", admin.Unknown: "unknown"}

// changeOf validates a request, and returns the change that it asks for.
type changeOf[B any] func(r *http.Request, body B) (groupChange, error)

// changeInGroups returns the handler that makes a change in the broker groups of ?groups=, or in all.
func changeInGroups[B any](l *leaders, of changeOf[B]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body B
		if err := decode(r, &body); err != nil {
			reply(w, http.StatusBadRequest, failure(err))
			return
		}
		change, err := of(r, body)
		if err != nil {
			reply(w, statusOf(err), failure(err))
			return
		}
		results, err := l.apply(r, splitList(r.URL.Query().Get("groups")), func(ctx context.Context, to target) error {
			// Another node's broker group may have no access control and trust this node's address, which must not extend a tenant's rights.
			if err := callerOf(r).may(clusterResource, access.Update); err != nil && to.inspector == nil {
				return err
			}
			return change(ctx, to)
		})
		switch {
		case err != nil && statusOf(err) == http.StatusBadRequest:
			reply(w, http.StatusBadRequest, failure(err))
		case err != nil:
			reply(w, http.StatusBadGateway, failure(err))
		case len(results) == 0:
			reply(w, http.StatusNotFound, failure(errNoBroker))
		default:
			l.logger.Info("changed in the console", "request", r.Method+" "+r.URL.Path, "client", r.RemoteAddr, "user", r.Header.Get(headerAccessKey), "error", results.Err())
			replyResults(w, results)
		}
	}
}

func replyResults(w http.ResponseWriter, results admin.Results) {
	var changed Changed
	for _, result := range results {
		one := GroupResult{Group: result.Name, Status: statusNames[result.Status]}
		if result.Err != nil {
			f := brokerFailure(result.Err)
			f.Unknown, one.Failure = result.Status == admin.Unknown, &f
		}
		changed.Results = append(changed.Results, one)
	}
	if len(results.Names(admin.Done)) > 0 {
		reply(w, http.StatusOK, changed)
		return
	}
	first := *changed.Results[0].Failure
	first.Unknown = len(results.Names(admin.Unknown)) > 0
	reply(w, refusedStatus(results[0].Err), first)
}

// changeInPath returns the handler that makes a change in the broker group of the path, and answers with what read then finds on the local member.
func changeInPath[B, A any](rt *router, of changeOf[B], read func(i *broker.Inspector, r *http.Request) (A, error)) http.HandlerFunc {
	return serveChange(rt, func(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, body B) (answer A, err error) {
		change, err := of(r, body)
		if err != nil {
			return answer, err
		}
		result := admin.EachLeader(ctx, []admin.Leader{o.target(i).Leader}, admin.Policy{}, func(ctx context.Context, observed admin.Leader) error {
			to := o.target(i)
			to.Leader = observed
			return change(ctx, to)
		})[0]
		if o.changed = result.Status != admin.Failed; result.Err != nil {
			return answer, result.Err
		}
		return read(i, r)
	})
}

func readNothing(*broker.Inspector, *http.Request) (struct{}, error) { return struct{}{}, nil }

// awaitApplied waits until the local member shows a change, so that callers can read their own writes. It gives up after readTimeout.
func (to target) awaitApplied(ctx context.Context, applied func(i *broker.Inspector) bool) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for to.inspector != nil && !applied(to.inspector) && wait.Sleep(ctx, appliedEvery) {
	}
}

// isEmpty reports whether a topic is known to be missing or to have no messages.
func (to target) isEmpty(ctx context.Context, topic string) bool {
	if to.inspector != nil {
		t := to.inspector.Topic(topic)
		return t == nil || !slices.ContainsFunc(t.Queues, func(q broker.TopicQueue) bool { return q.Next > q.First })
	}
	resp, err := to.client.Invoke(ctx, to.address, protocol.CodeGetTopicStatsInfo, &protocol.TopicHeader{Topic: topic}, nil)
	var stats protocol.TopicStatsTable
	if err != nil || stats.Decode(resp.Body) != nil {
		return client.IsCode(err, protocol.TopicNotExist)
	}
	for _, q := range stats.OffsetTable {
		if q.MaxOffset > q.MinOffset {
			return false
		}
	}
	return true
}
