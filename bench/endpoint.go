package bench

import (
	"context"
	"net"
)

const defaultGRPCPort = "8081"

// FindEndpoint returns the gRPC address of a leader's node. It returns "" if no broker is found, or if gRPC is served
// by a proxy of which the brokers know nothing.
func (t *Target) FindEndpoint(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	c, err := t.connect(0)
	if err != nil {
		return ""
	}
	defer c.Close()
	leaders, _ := c.Admin().Leaders(ctx, t.Cluster) // the run reports an unreachable cluster
	if len(leaders) == 0 {
		return ""
	}
	info, err := c.Admin().BrokerInfo(ctx, leaders[0])
	isRocketMQ := err == nil && info["raftmqVersion"] == ""
	if address, told := info["grpcAddress"]; told || isRocketMQ {
		return address
	}
	host, _, _ := net.SplitHostPort(leaders[0]) // the leader runs an earlier release, or the user may not ask
	return net.JoinHostPort(host, defaultGRPCPort)
}
