package admin

import (
	"context"
	"errors"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ErrNoLossCheck means that a leader cannot say what a change would destroy.
var ErrNoLossCheck = errors.New("the leader does not run raftmq 0.8 or later")

// CheckLoss asks what a change would destroy in the leader's broker group. It changes nothing. A query for a topic
// needs the permission to update that topic, and any other the permission to update the cluster.
func CheckLoss(ctx context.Context, leader Leader, q loss.Query) (report loss.Report, err error) {
	err = leader.InvokeJSON(ctx, q.Code(), &protocol.TopicHeader{Topic: q.Topic}, q, &report)
	if client.IsCode(err, protocol.RequestCodeNotSupported) {
		return report, ErrNoLossCheck
	}
	return report, err
}
