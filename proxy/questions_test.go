package proxy

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func consuming(group, topic string, is pb.ClientType) *pb.Settings {
	subscription := &pb.Subscription{Group: &pb.Resource{Name: group}, Subscriptions: []*pb.SubscriptionEntry{{Topic: topicNamed(topic)}}}
	return &pb.Settings{ClientType: is.Enum(), PubSub: &pb.Settings_Subscription{Subscription: subscription}}
}

// RocketMQ's consumerStatus parses the start of each consumer, and queryMsgByUniqueKey hands a message only to one that
// is passive.
func TestToolsAskConsumersHowTheyAre(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		began := time.Now()
		send(t, c.dial(0), newMessage("T", "a"), pb.Code_OK)
		for kind, want := range map[pb.ClientType]string{pb.ClientType_PUSH_CONSUMER: "CONSUME_PASSIVELY", pb.ClientType_SIMPLE_CONSUMER: "CONSUME_ACTIVELY"} {
			id := kind.String()
			telemetry(t, c.dial(1), id, consuming("g"+id, "T", kind))
			for i := range c.members {
				var info struct{ Properties map[string]string }
				c.eventually("it is known", func() bool {
					resp, err := c.admin.Invoke(t.Context(), hostOf(i)+":10911", protocol.CodeGetConsumerRunningInfo,
						&protocol.ConsumerRunningInfoHeader{ConsumerGroup: "g" + id, ClientID: id}, nil)
					return err == nil && json.Unmarshal(resp.Body, &info) == nil
				})
				start, err := strconv.ParseInt(info.Properties["PROP_CONSUMER_START_TIMESTAMP"], 10, 64)
				if err != nil || time.UnixMilli(start).Before(began.Truncate(time.Millisecond)) || time.UnixMilli(start).After(time.Now()) ||
					info.Properties["PROP_CONSUME_TYPE"] != want {
					t.Errorf("%s, asked through %s: %v", id, c.members[i].name, info.Properties)
				}
			}
		}
	})
}
