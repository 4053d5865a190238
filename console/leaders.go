package console

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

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

// targets are the broker groups in which a request makes a change.
type targets struct {
	admin.Leaders
	local localMembers
	whole bool // the request names no broker groups, so the change is for the cluster
}

// change is what a request asks for. It returns once the local members have applied it.
type change func(ctx context.Context, in targets) admin.Results

// changePolicy retries a change across a fail-over.
var changePolicy = admin.Policy{Retry: true, Timeout: readTimeout}

// apply makes a change in the named broker groups, or in all of the cluster if there are no names. An error means that
// nothing was changed.
func (l *leaders) apply(r *http.Request, names []string, do change) (admin.Results, error) {
	c, err := client.New(client.Options{
		NameServers: []string{routesAddress},
		Dial:        l.dial,
		Timeout:     lookupTimeout,
		Action:      callerOf(r).action,
		AccessKey:   r.Header.Get(headerAccessKey),
		SecretKey:   r.Header.Get(headerSecretKey),
	})
	if err != nil {
		return nil, err
	}
	defer c.Close()

	var known map[string][]string
	if len(names) == 0 || slices.ContainsFunc(names, func(group string) bool { return l.local.recovered(group) == nil }) {
		if known, err = l.local.lookupLeaders(r.Context(), c); err != nil {
			return nil, say("groups_unknown", "nothing was changed, because no NameServer could list the broker groups: {why}", "why", err.Error())
		}
	}
	groups := slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(l.topology.groups(), maps.Keys(known)))))
	for _, name := range names {
		if !slices.Contains(groups, name) {
			return nil, badParameter{"groups", say("no_group", "there is no broker group {group}", "group", name)}
		}
	}

	in := targets{admin.Leaders{Policy: changePolicy}, l.local, len(names) == 0}
	for _, group := range groups {
		switch m := l.local.recovered(group); {
		case !in.whole && !slices.Contains(names, group):
		case m == nil:
			in.All = append(in.All, l.remoteLeader(r, c, group, slices.Sorted(slices.Values(known[group]))))
		default:
			o, err := newOperator(m, r, group)
			if err != nil {
				return nil, err
			}
			defer o.client.Close()
			in.All = append(in.All, o.leader())
		}
	}
	return do(serverContext(r), in), nil
}

// attemptTimeout leaves time to try the successor of a leader that hangs.
const attemptTimeout = 3 * time.Second

// remoteLeader reaches a broker group without a local member. Requests carry the caller's host for the audit log.
func (l *leaders) remoteLeader(r *http.Request, c *client.Client, group string, known []string) admin.Leader {
	leader := admin.LeaderOf(c, group, known, func(ctx context.Context) ([]string, error) {
		found, err := l.local.lookupLeaders(ctx, c)
		if err == nil && len(found[group]) == 0 {
			err = errNoLeader(group)
		}
		return slices.Sorted(slices.Values(found[group])), err
	})
	host := cmp.Or(callerOf(r).clientHost, hostOf(r.RemoteAddr))
	return admin.Leader{
		Name: group,
		Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
			ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
			defer cancel()
			return leader.Invoke(ctx, code, admin.WithField{Header: header, Key: broker.FieldFor, Value: host}, body)
		},
	}
}

// applyAsTenant is apply for the broker groups of ?groups=. Another node's broker group may have no access control and
// trust this node's address, which must not extend a tenant's rights.
func (l *leaders) applyAsTenant(r *http.Request, do change) (admin.Results, error) {
	return l.apply(r, splitList(r.URL.Query().Get("groups")), func(ctx context.Context, in targets) admin.Results {
		for i, leader := range in.All {
			if in.inspector(leader.Name) != nil {
				continue
			}
			if err := callerOf(r).may(clusterResource, access.Update); err != nil {
				in.All[i].Invoke = func(context.Context, int32, protocol.Header, []byte) (*remoting.Command, error) {
					return nil, admin.Denied(err)
				}
			}
		}
		return do(ctx, in)
	})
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
type changeOf[B any] func(r *http.Request, body B) (change, error)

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
		results, err := l.applyAsTenant(r, change)
		switch {
		case err != nil && statusOf(err) == http.StatusBadRequest:
			reply(w, http.StatusBadRequest, failure(err))
		case err != nil:
			reply(w, http.StatusBadGateway, failure(err))
		case len(results) == 0:
			reply(w, http.StatusNotFound, failure(errNoBroker))
		default:
			l.logger.Info("changed in the console", "request", r.Method+" "+r.URL.Path, "client", r.RemoteAddr,
				"user", r.Header.Get(headerAccessKey), "error", results.Err())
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

// changeInPath returns the handler that makes a change in the broker group of the path, and answers with what read then
// finds on the local member.
func changeInPath[B, A any](rt *router, of changeOf[B], read func(i *broker.Inspector, r *http.Request) (A, error)) http.HandlerFunc {
	return serveChange(rt, func(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, body B) (answer A, err error) {
		change, err := of(r, body)
		if err != nil {
			return answer, err
		}
		result := change(ctx, targets{Leaders: admin.Leaders{All: []admin.Leader{o.leader()}}, local: rt.local})[0]
		o.changed = result.Status != admin.Failed
		if result.Err != nil {
			return answer, result.Err
		}
		return read(i, r)
	})
}

func readNothing(*broker.Inspector, *http.Request) (struct{}, error) { return struct{}{}, nil }

// inspector returns that of the local member of a broker group, or nil.
func (in targets) inspector(group string) *broker.Inspector {
	if m := in.local.recovered(group); m != nil {
		return m.Inspector()
	}
	return nil
}

// awaitApplied waits until a local member, unless it is nil, shows a change, so that callers can read their own
// writes. It gives up after readTimeout.
func awaitApplied(ctx context.Context, i *broker.Inspector, applied func(i *broker.Inspector) bool) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for i != nil && !applied(i) && wait.Sleep(ctx, appliedEvery) {
	}
}

// isEmpty reports whether a topic is known to be missing in a broker group, or to have no messages there.
func (in targets) isEmpty(ctx context.Context, leader admin.Leader, topic string) bool {
	if i := in.inspector(leader.Name); i != nil {
		t := i.Topic(topic)
		return t == nil || !slices.ContainsFunc(t.Queues, func(q broker.TopicQueue) bool { return q.Next > q.First })
	}
	var stats protocol.TopicStatsTable
	if err := leader.Query(ctx, protocol.CodeGetTopicStatsInfo, &protocol.TopicHeader{Topic: topic}, &stats); err != nil {
		return client.IsCode(err, protocol.TopicNotExist)
	}
	return !slices.ContainsFunc(slices.Collect(maps.Values(stats.OffsetTable)), func(q protocol.TopicOffset) bool { return q.MaxOffset > q.MinOffset })
}

// appliedEvery is the interval at which a handler polls the local member for a change.
const appliedEvery = 20 * time.Millisecond
