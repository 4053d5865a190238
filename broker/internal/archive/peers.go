package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// AccessCheck tells the leader whether this member can use the object store.
type AccessCheck struct {
	Archiver *Archiver
	Workers  *rpc.Workers
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[AccessCheck]{rpc.Factory(func(h *AccessCheck) *AccessCheck { return h })}

// Rules implements rpc.Handler.
func (h *AccessCheck) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: rpc.CodeCheckStore, Class: protocol.Peer, Follower: rpc.FollowerServes, Handle: h.check}}
}

func (h *AccessCheck) check(r *rpc.Request) error {
	h.Workers.Go(r, time.Now().Add(accessTimeout), func(ctx context.Context) {
		if err := h.Archiver.checkAccess(ctx, true); err != nil {
			r.Fail(rpc.Refuse(rpc.ErrUnavailable, "%s", err))
			return
		}
		r.Succeed(nil, nil)
	})
	return nil
}

// CheckStore returns an error for each voter that cannot use the object store (invariant 6). Unless thorough is set, it
// asks no other member as long as the store works here.
func (a *Archiver) CheckStore(ctx context.Context, voters []raftlog.ServerID, thorough bool) map[raftlog.ServerID]error {
	seemsWell := a.Store != nil && a.problems.first().err == nil
	if a.State.Archive() == nil || (seemsWell && !thorough) {
		return nil
	}
	self, own := a.Node.ID(), a.checkAccess(ctx, true)
	if own == nil && !thorough {
		return nil
	}

	answers := make([]error, len(voters))
	var asking sync.WaitGroup
	for i, id := range voters {
		if id != self {
			asking.Go(func() { answers[i] = a.askAccess(ctx, id) })
		}
	}
	asking.Wait()

	failed := map[raftlog.ServerID]error{}
	for i, err := range answers {
		switch {
		case voters[i] == self || errors.Is(err, errors.ErrUnsupported): // a member that cannot tell is no better and no worse
			failed[voters[i]] = own
		default:
			failed[voters[i]] = err
		}
	}

	otherCan := slices.ContainsFunc(voters, func(id raftlog.ServerID) bool { return failed[id] == nil })
	if own != nil && otherCan && a.Store != nil {
		a.problems.note(ctx, checking, own) // the problems of the leader's tasks end with its term
	}
	return failed
}

// CheckSuccessor returns an error if this member can use the object store and the member on a node cannot.
func (a *Archiver) CheckSuccessor(ctx context.Context, node string) error {
	for _, m := range a.Node.Status().Members {
		if m.ID.Name() != node || a.State.Archive() == nil {
			continue
		}
		if err := a.askAccess(ctx, m.ID); err != nil && !errors.Is(err, errors.ErrUnsupported) && a.checkAccess(ctx, true) == nil {
			return fmt.Errorf("%s cannot use the object store: %w", node, err)
		}
	}
	return nil
}

// askAccess has another member run checkAccess. It returns errors.ErrUnsupported for a release before 0.8.
func (a *Archiver) askAccess(ctx context.Context, id raftlog.ServerID) error {
	ctx, cancel := context.WithTimeout(ctx, accessTimeout)
	defer cancel()
	stream, err := a.Node.OpenStream(ctx, id)
	if err != nil {
		return err
	}
	conn := remoting.NewConn(stream, remoting.ClientOptions{
		Language: protocol.Go,
		Version:  protocol.Version,
		Logger:   a.Logger,
	})
	defer conn.Close()
	switch response, err := conn.Invoke(ctx, &remoting.Command{Code: rpc.CodeCheckStore, Serialize: remoting.RocketMQ}); {
	case err != nil:
		return err
	case response.Code == protocol.RequestCodeNotSupported:
		return errors.ErrUnsupported
	case response.Code != protocol.Success:
		return errors.New(response.Remark)
	}
	return nil
}
