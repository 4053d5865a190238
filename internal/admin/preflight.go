package admin

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// CodePreflight is CodeCheckChanges for topics and consumer groups alone, and needs no permission on the cluster.
// Releases before 0.11 do not serve it.
const CodePreflight int32 = reqcode.Preflight

// preflightTimeout is short, because a broker group that is down must not hold up the change in the others.
const preflightTimeout = time.Second

// Preflight returns an error if some of the leaders would refuse a change that the others might make. check returns the
// topics and consumer groups that the change gives leader i. If it is nil, the leaders only say whether they take this
// client's admin requests.
//
// A leader that does not answer is no obstacle. Nor is a refusal by all, which the change itself reports best.
func Preflight(ctx context.Context, leaders []Leader, check func(i int) ChangeCheck) error {
	if len(leaders) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	refusals := make([]error, len(leaders))
	var asking sync.WaitGroup
	for i, leader := range leaders {
		var c ChangeCheck
		if check != nil {
			c = check(i)
		}
		asking.Go(func() { refusals[i] = refusalOf(ctx, leader, c) })
	}
	asking.Wait()
	var first error
	allRefuse := true
	for i, refusal := range refusals {
		allRefuse = allRefuse && refusal != nil
		if refusal != nil && first == nil {
			first = fmt.Errorf("nothing was changed, because %s would refuse the change: %w", leaders[i].Name, refusal)
		}
	}
	if allRefuse {
		return nil
	}
	return first
}

// refusalOf ignores users and ACL rules. They are the same in all broker groups, and one that has an old copy of them
// must not prevent a revocation.
func refusalOf(ctx context.Context, leader Leader, check ChangeCheck) error {
	var header protocol.Header
	if check.UnmetRetention != "" {
		header = WithField{nil, protocol.UnmetRetentionField, check.UnmetRetention}
	}
	var result CheckResult
	err := leader.InvokeJSON(ctx, CodePreflight, header, check, &result)
	if client.IsCode(err, protocol.NoPermission) && !client.IsUnauthorized(err) && !errors.As(err, new(denial)) {
		return err
	}
	for _, reason := range result.Refusals { // there is at most one subject
		return &client.ResponseError{Code: protocol.InvalidParameter, Remark: reason, Addr: leader.Name}
	}
	return nil
}

// PreflightMoves is Preflight for the broker groups in which a reset moves offsets.
func PreflightMoves(ctx context.Context, c *client.Client, moves []Move) error {
	var leaders []Leader
	seen := map[string]bool{}
	for _, m := range moves {
		if !seen[m.Queue.Broker] {
			seen[m.Queue.Broker], leaders = true, append(leaders, RegisteredLeader(c, "", m.Queue.Broker))
		}
	}
	return Preflight(ctx, leaders, nil)
}

// Change is Each for an operation that sends admin requests. Before the first of them it runs a Preflight, whose error
// then fails the operation in every broker group.
func (l Leaders) Change(ctx context.Context, op Operation) Results { return l.change(ctx, nil, op) }

func (l Leaders) change(ctx context.Context, check func(i int) ChangeCheck, op Operation) Results {
	preflight := sync.OnceValue(func() error { return Preflight(ctx, l.All, check) })
	guarded := make([]Leader, len(l.All))
	for i, leader := range l.All {
		guarded[i] = Leader{
			Name: leader.Name,
			Invoke: func(ctx context.Context, code int32, header protocol.Header, body []byte) (*remoting.Command, error) {
				if !readOnly[code] {
					if err := preflight(); err != nil {
						return nil, err
					}
				}
				return leader.Invoke(ctx, code, header, body)
			},
		}
	}
	return EachLeader(ctx, guarded, l.Policy, op)
}
