package consume

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// pushBatchSize exceeds the cache of a push consumer, so that it asks for what is free there; see noteBatch.
const pushBatchSize = 4096

// Complete registers a consumer that has sent its settings, and adds the settings of its consumer group to them.
func (s *consumer) Complete(ctx context.Context, settings *pb.Settings) {
	s.assignments.noteSettings()
	s.instance.noteSubscriptions()
	joining, cancel := context.WithTimeout(ctx, brokers.StartTime)
	defer cancel()
	s.Registration.Register(ctx)
	subscription := settings.GetSubscription()
	group := s.Cluster.Groups.Sure(ctx, subscription.GetGroup().GetName())
	subscription.Fifo, subscription.ReceiveBatchSize = proto.Bool(group.ConsumeMessageOrderly), proto.Int32(BatchMax)
	if settings.GetClientType() == pb.ClientType_PUSH_CONSUMER {
		subscription.Fifo = proto.Bool(group.ConsumeMessageOrderly && s.keepsOrderItself(&group))
		subscription.ReceiveBatchSize = proto.Int32(pushBatchSize)
	}
	subscription.LongPollingTimeout = durationpb.New(PollMax)
	if session.IsLite(settings.GetClientType()) { // most clients refuse to subscribe without both
		subscription.LiteSubscriptionQuota = proto.Int32(int32(topicattr.LiteGroupOf(group.Attributes).Quota))
		subscription.MaxLiteTopicSize = proto.Int32(topicattr.LiteNameBytesMax)
	}
	settings.BackoffPolicy = s.retryPolicyFor(&group, settings)
	s.instance.join(joining, subscription.GetGroup().GetName())
}

// retryDelayMax is the longest invisibility timeout that brokers accept. Longer delays of a policy are cut to it.
const retryDelayMax = 30 * 24 * time.Hour

// isUnknown reports whether the settings are defaults because no broker has answered yet, as just after a restart.
func isUnknown(group *protocol.SubscriptionGroupConfig) bool { return group.GroupName == "" }

// keepsOrderItself reports whether a push consumer of an ordered consumer group is told to retry a failed message by
// itself. Otherwise it reports each failure, and the message waits in the broker, where it blocks only its message
// group. Lite consumers can suspend a lite topic only in the first way.
func (s *consumer) keepsOrderItself(group *protocol.SubscriptionGroupConfig) bool {
	return isLiteGroup(group) || s.traits.retriesInOrder
}

func isLiteGroup(group *protocol.SubscriptionGroupConfig) bool {
	return group.Attributes[topicattr.AttributeLiteParent] != ""
}

// groupPolicy is the policy of a consumer group as RocketMQ's tools set it; times are ms.
//
// Source: GroupRetryPolicy.
type groupPolicy struct {
	Type        string `json:"type"`
	Exponential *struct {
		Initial    int64   `json:"initial"`
		Max        int64   `json:"max"`
		Multiplier float32 `json:"multiplier"`
	} `json:"exponentialRetryPolicy"`
	Customized *struct {
		Next []int64 `json:"next"`
	} `json:"customizedRetryPolicy"`
}

func policyOf(group *protocol.SubscriptionGroupConfig) (own groupPolicy) {
	_ = json.Unmarshal(group.GroupRetryPolicy, &own) // what does not parse is the default
	return own
}

func (p *groupPolicy) listsDelays() bool {
	return p.Type != "EXPONENTIAL" && p.Customized != nil && len(p.Customized.Next) > 0
}

// delayOf converts a delay of a groupPolicy.
func delayOf(ms int64) time.Duration {
	return time.Duration(min(ms, retryDelayMax.Milliseconds())) * time.Millisecond
}

// longestRetryDelay returns the longest delay for which a push consumer of the consumer group may ask.
func longestRetryDelay(group *protocol.SubscriptionGroupConfig) time.Duration {
	policy := retryPolicy(group, anyPolicy)
	longest := policy.GetExponentialBackoff().GetMax().AsDuration()
	for _, delay := range policy.GetCustomizedBackoff().GetNext() {
		longest = max(longest, delay.AsDuration())
	}
	return roundUp(longest)
}

// roundUp rounds d up to whole seconds.
func roundUp(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }

// nodeRetryDelay returns the delay after a failed delivery to Node, counted from 1. That client cannot be told a list
// of delays, but gets them all the same.
func nodeRetryDelay(group *protocol.SubscriptionGroupConfig, delivery int) time.Duration {
	if own := policyOf(group); own.listsDelays() {
		delays := own.Customized.Next
		return delayOf(delays[min(delivery, len(delays))-1])
	}
	return exponentialDelay(retryPolicy(group, onlyExponential).GetExponentialBackoff(), delivery)
}

func exponentialDelay(policy *pb.ExponentialBackoff, delivery int) time.Duration {
	delay := policy.GetInitial().AsDuration().Seconds() * math.Pow(float64(policy.GetMultiplier()), float64(delivery-1))
	return time.Duration(min(delay, policy.GetMax().AsDuration().Seconds()) * float64(time.Second))
}

// listedDelaysMax bounds the list that stands for an exponential policy. Clients repeat its last delay.
const listedDelaysMax = 256

// retryPolicyFor returns the consumer group's policy in a form that the client understands.
func (s *consumer) retryPolicyFor(group *protocol.SubscriptionGroupConfig, settings *pb.Settings) *pb.RetryPolicy {
	traits := s.traits
	if settings.GetUserAgent().GetLanguage() == pb.Language_NODE_JS {
		traits = traitsOf(protocol.NodeJS, s.Version)
	}
	policy := retryPolicy(group, traits.policy)
	switch e := policy.GetExponentialBackoff(); {
	case e != nil && traits.policy == onlyLists:
		delays := make([]int64, min(max(policy.MaxAttempts, 1), listedDelaysMax))
		for i := range delays {
			delays[i] = exponentialDelay(e, i+1).Milliseconds()
		}
		policy.Strategy = customized(delays)
	case e != nil && traits.misreadsSeconds && s.keepsOrderItself(group): // its lite consumers always retry by themselves
		e.Initial = misreadAs(e.Initial)
		e.Max = misreadAs(e.Max)
	}

	if traits.dropsFractions {
		delays := policy.GetCustomizedBackoff().GetNext()
		for i, delay := range delays {
			delays[i] = durationpb.New(roundUp(delay.AsDuration()))
		}
	}
	return policy
}

// misreadAs returns the duration that Node takes for d. Its timers fire at once if they exceed 32 bits.
func misreadAs(d *durationpb.Duration) *durationpb.Duration {
	return &durationpb.Duration{Seconds: min(d.AsDuration().Milliseconds(), math.MaxInt32)}
}

// retryPolicy says when a push consumer gets a message again that it could not consume.
func retryPolicy(group *protocol.SubscriptionGroupConfig, form policyForm) *pb.RetryPolicy {
	policy := &pb.RetryPolicy{MaxAttempts: min(group.RetryMaxTimes, math.MaxInt32-1) + 1}
	own := policyOf(group)
	e := own.Exponential
	isValid := e != nil && e.Initial > 0 && e.Max >= e.Initial && e.Multiplier >= 1
	switch {
	case own.Type == "EXPONENTIAL" && isValid:
		policy.Strategy = Exponential(delayOf(e.Initial), delayOf(e.Max), e.Multiplier)
	case own.listsDelays() && form == onlyExponential:
		used := min(len(own.Customized.Next), max(int(group.RetryMaxTimes), 1))
		policy.Strategy = exponentialAbove(own.Customized.Next[:used])
	case own.Type != "EXPONENTIAL" && form == onlyExponential && isLiteGroup(group):
		// The client holds the message while it retries, so it has to be done before RenewMax, as with defaultDelays.
		policy.Strategy = Exponential(5*time.Second, 10*time.Minute, 2)
	case own.Type == "EXPONENTIAL" || form == onlyExponential:
		policy.Strategy = Exponential(5*time.Second, 2*time.Hour, 2)
	case own.listsDelays():
		policy.Strategy = customized(own.Customized.Next)
	default:
		policy.Strategy = customized(defaultDelays)
	}
	return policy
}

// exponentialAbove returns the slowest growth from the first to the longest of some delays, in ms, with which no retry
// comes earlier than they say. It equals them if they grow by a constant factor.
func exponentialAbove(delays []int64) *pb.RetryPolicy_ExponentialBackoff {
	first, multiplier := max(delays[0], 1), 1.0
	for i, delay := range delays[1:] {
		multiplier = max(multiplier, math.Pow(float64(max(delay, 1))/float64(first), 1/float64(i+1)))
	}
	longest := max(slices.Max(delays), first)
	return Exponential(delayOf(first), delayOf(longest), float32(multiplier))
}

// defaultDelays are those of RocketMQ's delay levels, ms.
var defaultDelays, _ = message.ParseDelayLevels(message.DefaultDelayLevels)

// Exponential returns the strategy of a retry policy whose delays grow from initial to most.
func Exponential(initial, most time.Duration, multiplier float32) *pb.RetryPolicy_ExponentialBackoff {
	return &pb.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &pb.ExponentialBackoff{
		Initial:    durationpb.New(initial),
		Max:        durationpb.New(most),
		Multiplier: multiplier,
	}}
}

func customized(delays []int64) *pb.RetryPolicy_CustomizedBackoff {
	next := make([]*durationpb.Duration, len(delays))
	for i, ms := range delays {
		next[i] = durationpb.New(delayOf(ms))
	}
	return &pb.RetryPolicy_CustomizedBackoff{CustomizedBackoff: &pb.CustomizedBackoff{Next: next}}
}
