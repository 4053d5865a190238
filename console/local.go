package console

import (
	"context"
	"net"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
)

// localMembers are the members that run in this process, at most one of each broker group.
type localMembers []Member

// inspectable is a Member that can be inspected and serves client connections, as a *broker.Broker does.
type inspectable interface {
	Member
	Inspector() *broker.Inspector
	KnowsUsers() bool
	ServeConn(ctx context.Context, conn net.Conn) error
}

// restartable is a Member that outlives its broker: the process replaces a broker that has failed.
type restartable interface {
	// Broker returns the running broker, or nil and the reason why the member has failed.
	Broker() (*broker.Broker, error)
}

// current returns the broker that runs as m now, or m itself if there is none. A handler keeps the result, whose Node,
// State and Inspector never become nil again.
func current(m Member) Member {
	if r, can := m.(restartable); can {
		if b, _ := r.Broker(); b != nil {
			return b
		}
	}
	return m
}

// failureOf returns why a member has failed, or "".
func failureOf(m Member) string {
	if r, can := m.(restartable); can {
		if _, err := r.Broker(); err != nil {
			return err.Error()
		}
	}
	return ""
}

// recovered returns the local member of a broker group, or nil if there is none or it has not recovered.
func (l localMembers) recovered(group string) inspectable {
	for _, m := range l {
		if b, can := current(m).(inspectable); can && m.Status().Name == group && b.Inspector() != nil {
			return b
		}
	}
	return nil
}

// cluster returns the cluster name of the local members.
func (l localMembers) cluster() string {
	for _, m := range l {
		return m.Status().Cluster
	}
	return ""
}

// state returns the state of the local member of a broker group, or nil if there is none or it has not recovered.
func (l localMembers) state(group string) *state.State {
	if m := l.recovered(group); m != nil {
		return m.State()
	}
	return nil
}
