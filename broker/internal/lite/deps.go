package lite

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/stats"
)

// Deps is what the handlers of this package need from the member.
type Deps struct {
	rpc.Replicated
	Settings   *settings.Settings
	Now        func() time.Time // the wall clock
	GroupClock *clock.Group
	Workers    *rpc.Workers
	Auth       *auth.Authorizer
	Clients    *clients.Registry
	FanOuts    *registrar.FanOuts
	Leases     *lease.Manager
	Metrics    *stats.Metrics
	Quotas     *quota.Limiter
	Logger     hclog.Logger
}

// Feature lists the handlers of this package. It must be added after the packages whose request codes it shares.
var Feature = rpc.Feature[Deps]{rpc.Factory(newHandler)}
