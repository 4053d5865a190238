package admin

import (
	"strings"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// specialValues explains the values that users take for something else, mostly -1 for "unlimited".
var specialValues = map[string]string{
	"retryMaxTimes=-1": "a retry limit of -1 means no retries: a message that fails becomes a dead letter, unless its client sends a limit of its own",
	"retryQueueNums=0": "0 retry queues means that messages which a consumer sends back are dropped",

	protocol.AttributeReserveTime + "=-1": "reserve.time -1 means the retention of the broker group, not an unlimited one",
	protocol.AttributeReserveTime + "=0":  "reserve.time 0 means the retention of the broker group",
	topicattr.AttributeExpiration + "=-1": "lite.topic.expiration -1 means that lite topics never expire",
	topicattr.AttributeExpiration + "=0":  "lite.topic.expiration 0 means that lite topics never expire",
	topicattr.AttributeLiteQuota + "=-1":  "lite.sub.client.quota -1 means the default of 2000 lite topics, not an unlimited number",
}

// ExplainValues says what the special values mean in a list such as "+reserve.time=-1,retryMaxTimes=3".
func ExplainValues(settings string) (notes []string) {
	for setting := range strings.SplitSeq(settings, ",") {
		if note := specialValues[strings.Trim(setting, "+ ")]; note != "" {
			notes = append(notes, note)
		}
	}
	return notes
}
