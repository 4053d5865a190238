package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	handoverInterval = 5 * time.Second
	// handoverRounds is how often in a row a voter must pass the check that the leader fails. A store that fails now and
	// then for everybody seldom looks like that.
	handoverRounds = 3

	// HandoverCause is the field "by" of the event of such a transfer.
	HandoverCause = "the object store check"
)

// Handover moves the leadership from a member that cannot use the object store to one that can (invariant 6).
type Handover struct {
	Archiver *Archiver
	Workers  *rpc.Workers
	Transfer func(ctx context.Context, to, by string) error
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[Handover]{rpc.Factory(func(h *Handover) *Handover { return h })}

// Rules implements rpc.Handler.
func (h *Handover) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: rpc.CodeCheckStore, Class: protocol.Peer, Follower: rpc.FollowerServes, Handle: h.check}}
}

func (h *Handover) check(r *rpc.Request) error {
	h.Workers.Go(r, time.Now().Add(accessTimeout), func(ctx context.Context) {
		if err := h.Archiver.checkAccess(ctx, true); err != nil {
			r.Fail(rpc.Refuse(rpc.ErrUnavailable, "%s", err))
			return
		}
		r.Succeed(nil, nil)
	})
	return nil
}

// Lead implements rpc.LeaderTask.
func (h *Handover) Lead(ctx context.Context) {
	a := h.Archiver
	passed := map[raftlog.ServerID]int{}
	for wait.Sleep(ctx, wait.UntilTick(time.Now(), handoverInterval)) {
		if a.Store != nil && a.problems.first().err == nil || len(a.Node.Status().Members) < 2 || a.checkAccess(ctx, true) == nil {
			clear(passed)
			continue
		}
		for _, m := range a.Node.Status().Members {
			if m.ID == a.Node.ID() || !m.Voter || m.ShortOfSpace || a.askAccess(ctx, m.ID) != nil {
				delete(passed, m.ID)
			} else if passed[m.ID]++; passed[m.ID] >= handoverRounds && h.handOver(ctx, m.ID) {
				clear(passed)
				break
			}
		}
	}
}

// handOver reports whether the leader needs no other successor.
func (h *Handover) handOver(ctx context.Context, to raftlog.ServerID) bool {
	a := h.Archiver
	cause := a.checkAccess(ctx, true)
	if cause == nil || ctx.Err() != nil {
		return true
	}
	if a.Store != nil {
		a.problems.note(ctx, checking, cause) // the problems of the leader's tasks end with its term
	}
	a.Logger.Warn("this member cannot use the object store; handing over to one that can", "to", to.Name(), "error", cause)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), accessTimeout) // the transfer itself ends the term
	defer cancel()
	err := h.Transfer(ctx, to.Name(), HandoverCause)
	if err != nil {
		a.Logger.Warn("leadership transfer failed", "to", to.Name(), "error", err)
	}
	return err == nil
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
	conn := remoting.NewConn(stream, remoting.ClientOptions{Language: protocol.Go, Version: protocol.Version, Logger: a.Logger})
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
