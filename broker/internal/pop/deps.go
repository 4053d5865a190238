package pop

import (
	"time"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
)

// Deps is what the handlers of this package need from the member.
type Deps struct {
	rpc.Replicated
	Config         *settings.Config // the configuration at startup
	Settings       *settings.Settings
	Now            func() time.Time // the wall clock
	GroupClock     *clock.Group
	Auth           *auth.Authorizer
	Consumers      clients.Consumers
	Topics         *topics.Creator
	Leases         *lease.Manager
	InitialOffsets *offsets.Initial
	Roster         *broadcast.Roster
	Metrics        *stats.Metrics
	Quotas         *quota.Limiter
	Workers        *rpc.Workers
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[Deps]{rpc.Factory(newHandler)}
