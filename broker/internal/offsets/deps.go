package offsets

import (
	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
)

// Deps holds what the handlers of this package need from the member.
type Deps struct {
	rpc.Replicated
	Config         *settings.Config // the configuration at start-up; reloads do not change it
	Consumers      clients.Consumers
	Owners         *clients.QueueOwners
	InitialOffsets *Initial
	Committer      *Committer
	FanOuts        *registrar.FanOuts
	Backlog        *backlog.View
	Topics         *topics.Creator
	Workers        *rpc.Workers
	Auth           *auth.Authorizer
	Forward        func(*rpc.Request) bool // to the leader; false if no leader is known
	HasLease       func() bool
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[Deps]{
	rpc.Factory(newOffsetHandler), rpc.Factory(newQueueQueries), rpc.Factory(newResets), rpc.Factory(newLightOffsets), rpc.Factory(newCloneHandler),
	rpc.Factory(newSweeper),
}
