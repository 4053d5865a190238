package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// InvokeFunc sends one request to the leader of a broker group. It returns errors as [client.Client.Invoke] does.
type InvokeFunc func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error)

// Leader sends requests to the leader of one broker group.
type Leader struct {
	Name   string // the name of the broker group, or the broker's address if the user gave only that
	Invoke InvokeFunc
}

// LeaderAt returns the Leader at a fixed address, which is also its name.
func LeaderAt(c *client.Client, addr string) Leader {
	return Leader{
		Name: addr,
		Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
			return c.Invoke(ctx, addr, code, header, body)
		},
	}
}

// LeaderOf returns a Leader that follows a broker group through fail-overs. It starts with the addresses in known, and
// calls lookup if there are none and after each failed request. NameServers can disagree during a fail-over, so there
// may be several addresses; they are tried in turn. lookup must return at least one address or an error.
func LeaderOf(c *client.Client, group string, known []string, lookup func(context.Context) ([]string, error)) Leader {
	failures := 0
	return Leader{
		Name: group,
		Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
			if len(known) == 0 {
				found, err := lookup(ctx)
				if err != nil {
					return nil, lookupError{err}
				}
				known = found
			}
			resp, err := c.Invoke(ctx, known[failures%len(known)], code, header, body)
			if err != nil && !client.IsCode(err, protocol.TopicNotExist, protocol.SubscriptionGroupNotExist) {
				known, failures = nil, failures+1
			}
			return resp, err
		},
	}
}

// Denied makes an error count as a broker's denial of permission: the request had no effect, and is not retried.
func Denied(why error) error { return denial{why} }

type denial struct{ error }

func (e denial) Unwrap() []error {
	return []error{e.error, &client.ResponseError{Code: protocol.NoPermission}}
}

// lookupError means that no leader was found, so the request was not sent.
type lookupError struct{ error }

func (e lookupError) Unwrap() error { return e.error }

// Status is the outcome of an operation in one broker group.
type Status uint8

const (
	// Done means that the operation succeeded.
	Done Status = iota
	// Failed means that the leader refused a request of the operation, or never received it.
	Failed
	// Unknown means that the operation returned an error, but one of its changes was not answered conclusively and may
	// have been applied.
	Unknown
)

// Result is the outcome of an operation in one broker group.
type Result struct {
	Name   string // the name of the Leader
	Status Status
	Err    error // nil exactly if Status is Done
}

// Results has one Result for each leader, in the order of the leaders.
type Results []Result

// Names returns the names of the leaders with a status.
func (all Results) Names(status Status) (names []string) {
	for _, r := range all {
		if r.Status == status {
			names = append(names, r.Name)
		}
	}
	return names
}

// Errors returns the errors of the broker groups in which the operation is not done.
func (all Results) Errors() (errs []error) {
	for _, r := range all {
		if r.Err != nil {
			errs = append(errs, r.Err)
		}
	}
	return errs
}

// Err joins the errors as [client.JoinFailures] does. It is nil if the operation is done everywhere.
func (all Results) Err() error {
	var errs []error
	for _, r := range all {
		if r.Err != nil {
			errs = append(errs, fmt.Errorf("broker group %s: %w", r.Name, r.Err))
		}
	}
	return client.JoinFailures(len(all), errs)
}

// Operation sends requests to the leader of one broker group, one at a time.
type Operation func(ctx context.Context, leader Leader) error

// Request returns the operation that sends one request.
func Request(code int32, header protocol.Header, body []byte) Operation {
	return func(ctx context.Context, leader Leader) error {
		_, err := leader.Invoke(ctx, code, header, body)
		return err
	}
}

// Query sends a request and decodes the answer, unless that is empty.
func (l Leader) Query(ctx context.Context, code int32, header protocol.Header, into interface{ Decode([]byte) error }) error {
	resp, err := l.Invoke(ctx, code, header, nil)
	if err != nil || len(resp.Body) == 0 {
		return err
	}
	return into.Decode(resp.Body)
}

// InvokeJSON sends request as a JSON body, unless it is nil, and decodes the JSON of the answer into result.
func (l Leader) InvokeJSON(ctx context.Context, code int32, header protocol.Header, request, result any) error {
	var body []byte
	if request != nil {
		body, _ = json.Marshal(request) // plain structs always encode
	}
	resp, err := l.Invoke(ctx, code, header, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(resp.Body, result)
}

// FieldAction is the extField by which the audit log recognizes the requests of one command or click.
const FieldAction = client.FieldAction

// WithField adds an extField to a header, which may be nil.
type WithField struct {
	Header     protocol.Header
	Key, Value string
}

// AppendFields implements protocol.Header.
func (h WithField) AppendFields(dst protocol.Fields) protocol.Fields {
	if h.Header != nil {
		dst = h.Header.AppendFields(dst)
	}
	return dst.Set(h.Key, h.Value)
}

// Policy says how EachLeader retries. The zero value makes one attempt in each broker group.
type Policy struct {
	// Retry repeats the operation after a request failed for a reason that a fail-over can fix. The operation must be
	// idempotent. If the context has a deadline, each broker group but the last gets half of the remaining time, so that
	// one without a leader cannot use up the time of the others.
	Retry bool
	// Timeout limits the time for each broker group. Zero means no limit.
	Timeout time.Duration
}

// EachLeader runs an operation on one leader after the other, and continues after failures.
func EachLeader(ctx context.Context, leaders []Leader, policy Policy, op Operation) Results {
	results := make(Results, len(leaders))
	var source Leader    // where a change of users or rules went into the catalog
	var sharing []string // the broker groups that get it from there
	for i, leader := range leaders {
		var reached []string
		groupCtx, cancel := policy.limit(ctx, i == len(leaders)-1)
		results[i] = run(groupCtx, noteCatalogGroups(leader, &reached), policy.Retry, op)
		switch err := results[i].Err; {
		case err == nil && reached != nil:
			source, sharing = leader, reached
		case policy.Retry && isDenied(err) && slices.Contains(sharing, leader.Name) && isDenied(op(groupCtx, source)):
			// The source, too, now refuses the credentials that it accepted. So the user has changed their own password or
			// permissions, and this broker group has applied that.
			results[i] = Result{Name: leader.Name}
		}
		cancel()
	}
	return results
}

// isDenied includes the refusals of admin.require_login, which client.IsUnauthorized leaves out.
func isDenied(err error) bool { return client.IsCode(err, protocol.NoPermission) }

// noteCatalogGroups returns a leader that stores the FieldCatalogGroups of its responses in groups.
func noteCatalogGroups(leader Leader, groups *[]string) Leader {
	return Leader{
		Name: leader.Name,
		Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
			resp, err := leader.Invoke(ctx, code, header, body)
			if err == nil && resp != nil {
				if list, ok := resp.Ext.Get(FieldCatalogGroups); ok {
					*groups = strings.Split(list, ",")
				}
			}
			return resp, err
		},
	}
}

// limit returns the context for one broker group.
func (p Policy) limit(ctx context.Context, last bool) (context.Context, context.CancelFunc) {
	timeout := p.Timeout
	if deadline, ok := ctx.Deadline(); ok && p.Retry && !last {
		if half := time.Until(deadline) / 2; timeout == 0 || half < timeout {
			timeout = half
		}
	}
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// readOnly has the queries that operations send. Every other request counts as a change.
var readOnly = map[int32]bool{
	protocol.CodeAuthGetUser: true, protocol.CodeAuthListUser: true, protocol.CodeAuthGetACL: true, protocol.CodeAuthListACL: true,
	protocol.CodeGetSubscriptionGroupConfig: true, CodeListQuotas: true, CodeCheckChanges: true, CodePreflight: true,
	CodeCatalogInventory: true, CodeSubscriptions: true,
	protocol.CodeGetAllSubscriptionGroupConfig: true, protocol.CodeGetTopicConfig: true, protocol.CodeGetTopicStatsInfo: true,
	CodeGroupSummaries: true,
}

// run runs an operation in one broker group. It observes the requests of all attempts, because the last error alone
// does not show whether an earlier attempt was applied.
func run(ctx context.Context, leader Leader, retry bool, op Operation) Result {
	var inDoubt, requestFailed bool
	observed := Leader{
		Name: leader.Name,
		Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
			resp, err := leader.Invoke(ctx, code, header, body)
			requestFailed = err != nil
			if !readOnly[code] && client.OutcomeOf(err) == client.Unknown && !errors.As(err, new(lookupError)) {
				inDoubt = true
			}
			return resp, err
		},
	}

	var final error // the error of an attempt that is not repeated
	retried := client.Insist(ctx, func() error {
		requestFailed = false
		err := op(ctx, observed)
		if retry && requestFailed {
			return err
		}
		final = err
		return nil
	})

	result := Result{Name: leader.Name, Err: cmp.Or(final, retried)}
	switch {
	case result.Err == nil:
		result.Status = Done
	case inDoubt:
		result.Status = Unknown
	default:
		result.Status = Failed
	}
	return result
}
