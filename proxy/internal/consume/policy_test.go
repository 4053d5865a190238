package consume

import (
	"encoding/json"
	"fmt"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestEachClientGetsTheRetryPolicyInItsOwnForm(t *testing.T) {
	group := protocol.SubscriptionGroupConfig{
		RetryMaxTimes:    3,
		GroupRetryPolicy: json.RawMessage(`{"type":"EXPONENTIAL","exponentialRetryPolicy":{"initial":2000,"max":10000,"multiplier":3}}`),
	}
	for _, c := range []struct {
		language protocol.Language
		version  string
		isLite   bool
		want     string // the seconds of the list, or of the first and the longest delay
	}{
		{protocol.Java, "5.2.2", true, "2 to 10"},
		{protocol.Python, "5.1.2", false, "[2 6 10 10]"},
		{protocol.NodeJS, "1.0.8", false, "2 to 10"},
		{protocol.NodeJS, "1.0.8", true, "2000 to 10000"},
		{protocol.NodeJS, "1.0.10", true, "2 to 10"},
	} {
		s := &consumer{Session: &session.Session{}}
		s.Language, s.Version = c.language, c.version
		group.Attributes = map[string]string{}
		if c.isLite {
			group.Attributes[topicattr.AttributeLiteParent] = "chat"
		}
		policy := s.retryPolicyFor(&group, &pb.Settings{})

		var list []int64
		for _, delay := range policy.GetCustomizedBackoff().GetNext() {
			list = append(list, delay.Seconds)
		}
		got := fmt.Sprint(list)
		if e := policy.GetExponentialBackoff(); e != nil {
			got = fmt.Sprint(e.Initial.Seconds, " to ", e.Max.Seconds)
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
