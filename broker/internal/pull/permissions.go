package pull

import (
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var mayReadTopic, mayJoinGroup = rpc.OnTopic(access.Sub), rpc.OnGroup(access.Sub)

// pullPermissions requires Sub on the topic, and on the consumer group unless the pull only browses. A rule that
// denies the consumer group forbids browsing too.
func pullPermissions(r *rpc.Request, need rpc.Require) {
	mayReadTopic(r, need)
	if !browses(r.Ext) || isDeniedToolsGroup(r) {
		mayJoinGroup(r, need)
	}
}

func isDeniedToolsGroup(r *rpc.Request) bool {
	if r.Account == nil {
		return false
	}
	_, rule := r.Account.Rules.Decide(rpc.GroupResource(message.ToolsConsumerGroup), access.Sub, r.Client.Addr())
	return rule != nil && rule.Deny
}

// browses reports whether a pull names the tools' consumer group, brings its own filter and commits nothing. It then
// shares nothing with the other users of that consumer group. Every copy of a repeated field must agree.
func browses(ext protocol.Fields) bool {
	named, flagged := false, false
	for _, f := range ext {
		if f.Key == "sysFlag" {
			flags, err := strconv.ParseInt(f.Value, 10, 32)
			if flagged = err == nil && int32(flags)&(protocol.PullCommitOffset|protocol.PullSubscription) == protocol.PullSubscription; !flagged {
				return false
			}
		} else if slices.Contains(rpc.GroupFields, f.Key) {
			if named = f.Value == message.ToolsConsumerGroup; !named {
				return false
			}
		}
	}
	return named && flagged
}
