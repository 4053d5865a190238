package mqadmin

import (
	"context"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func cleanExpiredCQ(ctx context.Context, c *call) error {
	return clean(ctx, c, protocol.CodeCleanExpiredConsumeQueue)
}

func cleanUnusedTopic(ctx context.Context, c *call) error {
	return clean(ctx, c, protocol.CodeCleanUnusedTopic)
}

func deleteExpiredCommitLog(ctx context.Context, c *call) error {
	return clean(ctx, c, protocol.CodeDeleteExpiredCommitLog)
}

// clean asks the broker -b, or every member of the cluster -c or of all, to remove files before its time. A raftmq
// broker does that by itself, and agrees.
func clean(ctx context.Context, c *call, code int32) (err error) {
	if c.has('b') {
		err = c.ask(ctx, c.text('b', ""), code, nil, nil, nil)
	} else {
		err = c.members(ctx, func(_ *client.ClusterBroker, _ int64, addr string) error {
			return c.ask(ctx, addr, code, nil, nil, nil)
		})
	}
	if err == nil {
		c.printf("success\n")
	}
	return err
}
