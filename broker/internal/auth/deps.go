package auth

import (
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
)

// Deps holds what the handlers of this package need from the member.
type Deps struct {
	rpc.Replicated
	Config  *settings.Config // the configuration at start-up; reloads do not change it
	Auth    *Authorizer
	Catalog *catalog.Catalog

	AdminLogin func() bool // reports whether admin.require_login is set
}

// Feature lists the handlers of this package.
var Feature = rpc.Feature[Deps]{rpc.Factory(newAccessAdmin), rpc.Factory(newPlainAdmin), rpc.Factory(newQuotaAdmin)}
