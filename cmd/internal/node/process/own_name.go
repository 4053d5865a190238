package process

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/internal/resolve"
)

// ownNameTimeout outlasts the usual DNS cache of 30 s, and ends before the chart's liveness probe gives up.
const ownNameTimeout = 45 * time.Second

// awaitOwnName lets a pod wait for its advertised names, without which its members fail. DNS loses a pod's name while
// the pod is replaced, and caches remember that. On a machine, a missing name is a mistake to report at once.
func (p *process) awaitOwnName(ctx context.Context, node string) {
	if !p.inPod {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ownNameTimeout)
	defer cancel()
	for _, g := range p.config.Groups(node) {
		resolve.Await(ctx, g.Peer(node).Client, func(err error) { p.logger.Info("waiting for DNS", "reason", err) })
	}
}
