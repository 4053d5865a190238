package placement

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// checkOrder returns the refusal of a broker group in which a change would let messages overtake unread ones. Each
// broker group knows only its own messages, so without this check the others would make the change. A broker that
// cannot answer is passed over: it checks again when it gets the change.
func (c Cluster) checkOrder(ctx context.Context, change client.TopicChange, addrs []string) error {
	named := attributesOf(change)
	_, namesType := named[topicattr.AttributeType]
	_, namesAliases := named[topicattr.AttributeAliases]
	if !namesType && !namesAliases {
		return nil
	}

	if addrs == nil {
		addrs, _ = c.Client.Admin().Leaders(ctx, c.Name)
	}
	if len(addrs) < 2 {
		return nil
	}

	for _, addr := range addrs {
		t, err := c.Client.Admin().TopicAt(ctx, addr, change.Name)
		if err != nil || t == nil || hasAll(t, client.TopicChange{Attributes: change.Attributes}) {
			continue
		}
		t.Attributes = map[string]string{}
		for part := range strings.SplitSeq(change.Attributes, ",") {
			signedName, value, _ := strings.Cut(strings.TrimSpace(part), "=")
			t.Attributes[signedName] = value
		}
		var result admin.CheckResult
		_ = admin.CheckChanges(ctx, admin.LeaderAt(c.Client, addr), admin.ChangeCheck{Topics: []protocol.TopicConfig{*t}}, &result)
		if refusal := result.Refusals["Topic:"+change.Name]; strings.Contains(refusal, topicattr.RemarkOvertakes) {
			return fmt.Errorf("topic %s: %w", change.Name, &client.ResponseError{
				Code:   protocol.InvalidParameter,
				Remark: refusal,
				Addr:   addr,
			})
		}
	}
	return nil
}
