package consume

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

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
		{protocol.CPP, "5.0.0", false, "[2 6 10 10]"},
		{protocol.NodeJS, "1.0.8", false, "2 to 10"},
		{protocol.NodeJS, "1.0.8", true, "2000 to 10000"},
		{protocol.NodeJS, "1.0.10", true, "2 to 10"},
	} {
		s := &consumer{Session: &session.Session{}, traits: traitsOf(c.language, c.version)}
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

func TestALiteConsumerForNodeRetriesNoEarlierThanItsGroupLists(t *testing.T) {
	for list, want := range map[string]string{
		"[7000]":                      "[7000 7000 7000 7000]",
		"[500,1000,2000]":             "[500 1000 2000 2000]",
		"[1000,60000]":                "[1000 60000 60000 60000]",
		"[1000,5000,10000,30000]":     "[1000 5000 25000 30000]",
		"[1000,1000,9000]":            "[1000 3000 9000 9000]",
		"[9000,1000]":                 "[9000 9000 9000 9000]",
		"[0,2000]":                    "[1 2000 2000 2000]",
		"[1000,1000,1000,1000,90000]": "[1000 1000 1000 1000]", // there is no fifth retry
	} {
		group := protocol.SubscriptionGroupConfig{
			RetryMaxTimes:    4,
			GroupRetryPolicy: json.RawMessage(`{"type":"CUSTOMIZED","customizedRetryPolicy":{"next":` + list + `}}`),
			Attributes:       map[string]string{topicattr.AttributeLiteParent: "chat"},
		}
		s := &consumer{Session: &session.Session{}, traits: traitsOf(protocol.HTTP, "1.0.8")}
		policy := s.retryPolicyFor(&group, &pb.Settings{}).GetExponentialBackoff()

		var got []int64
		for delivery := range 4 {
			seconds := exponentialDelay(policy, delivery+1).Round(time.Second) / time.Second
			got = append(got, int64(seconds)) // which the client takes for milliseconds
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v", list, got)
		}
	}
}
