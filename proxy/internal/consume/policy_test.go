package consume

import (
	"encoding/json"
	"fmt"
	"math"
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

// delayAsRead returns how long a stock client waits after a failed delivery, counted from 1.
func delayAsRead(client traits, policy *pb.RetryPolicy, delivery int) time.Duration {
	if client.misreadsSeconds {
		e := policy.GetExponentialBackoff()
		ms := float64(e.Initial.Seconds) * math.Pow(float64(e.Multiplier), float64(delivery-1))
		if ms = min(ms, float64(e.Max.Seconds)); ms > math.MaxInt32 {
			return time.Millisecond
		}
		return time.Duration(ms) * time.Millisecond
	}
	list := policy.GetCustomizedBackoff().GetNext()
	if len(list) == 0 {
		return exponentialDelay(policy.GetExponentialBackoff(), delivery)
	}
	delay := list[min(delivery, len(list))-1].AsDuration()
	if client.dropsFractions {
		return delay.Truncate(time.Second)
	}
	return delay
}

func liteGroupWith(retries int32, policy string) *protocol.SubscriptionGroupConfig {
	return &protocol.SubscriptionGroupConfig{
		RetryMaxTimes:    retries,
		GroupRetryPolicy: json.RawMessage(policy),
		Attributes:       map[string]string{topicattr.AttributeLiteParent: "chat"},
	}
}

func TestNoClientRetriesEarlyUnderAnExtremePolicy(t *testing.T) {
	const exponential = `{"type":"EXPONENTIAL","exponentialRetryPolicy":{"initial":%d,"max":%d,"multiplier":%g}}`
	const ms, weeks = time.Millisecond, 24 * 24 * time.Hour
	for policy, least := range map[string][]time.Duration{
		fmt.Sprintf(exponential, 100, 900, 2.0):                      {100 * ms, 200 * ms, 400 * ms, 800 * ms, 900 * ms},
		fmt.Sprintf(exponential, 1000, 60_000, 1.5):                  {1000 * ms, 1500 * ms, 2250 * ms},
		fmt.Sprintf(exponential, 1000, int64(math.MaxInt64), 1e30):   {time.Second, weeks, weeks},
		`{"customizedRetryPolicy":{"next":[500,1500]}}`:              {500 * ms, 1500 * ms},
		`{"customizedRetryPolicy":{"next":[1,9223372036854775807]}}`: {ms, weeks},
	} {
		for _, row := range stockClients {
			group := liteGroupWith(math.MaxInt32, policy)
			s := &consumer{Session: &session.Session{}, traits: row.traits}
			told := s.retryPolicyFor(group, &pb.Settings{})
			if told.MaxAttempts != math.MaxInt32 {
				t.Errorf("%v %v: %d attempts", row.language, row.upTo, told.MaxAttempts)
			}
			for i, want := range least {
				if got := delayAsRead(row.traits, told, i+1); got < want || got > longestRetryDelay(group) {
					t.Errorf("%v %v, %s: delay %d is %v", row.language, row.upTo, policy, i+1, got)
				}
			}
		}
	}
}

// A lite consumer retries by itself, and would get the message a second time while it still does.
func TestTheDefaultRetriesOfALiteConsumerEndBeforeItsRenewals(t *testing.T) {
	group := liteGroupWith(protocol.DefaultSubscriptionGroupConfig("g").RetryMaxTimes, "")
	for _, row := range stockClients {
		s := &consumer{Session: &session.Session{}, traits: row.traits}
		told := s.retryPolicyFor(group, &pb.Settings{})
		var sum time.Duration
		for delivery := 1; delivery < int(told.MaxAttempts); delivery++ {
			sum += delayAsRead(row.traits, told, delivery)
		}
		if sum < time.Hour || sum > RenewMax-time.Hour {
			t.Errorf("%v %v retries for %v", row.language, row.upTo, sum)
		}
	}
}
