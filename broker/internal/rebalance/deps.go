package rebalance

import (
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/registrar"
	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
)

// Deps is what the handlers of this package need from the member.
type Deps struct {
	rpc.Replicated
	VIPListener    net.Listener     // may be nil
	Config         *settings.Config // the configuration at startup
	Settings       *settings.Settings
	Self           *replica.Member
	Roles          *replica.Roles
	Started        time.Time
	Timeline       *clock.Timeline
	Auth           *auth.Authorizer
	Consumers      clients.Consumers
	Clients        *clients.Registry
	Peers          *clients.PeerSync
	Topics         *topics.Creator
	InitialOffsets *offsets.Initial
	Roster         *broadcast.Roster
	Locks          *Locks
	NameServers    *registrar.Client
	Catalog        *catalog.Catalog
	Logger         hclog.Logger
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[Deps]{rpc.Factory(newHeartbeats), rpc.Factory(locksOf), rpc.Factory(newAssignments)}
