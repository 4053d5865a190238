package produce

import (
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
)

// Service serves the requests of producers.
type Service struct {
	cluster *brokers.Cluster
	limits  func() convert.Limits
	spread  spread
}

// New returns the service of a proxy. limits returns the limits that are currently in force.
func New(cluster *brokers.Cluster, limits func() convert.Limits) *Service {
	return &Service{cluster: cluster, limits: limits}
}
