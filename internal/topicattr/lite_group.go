package topicattr

import (
	"fmt"
	"strconv"
	"strings"
)

// The attributes of a lite group. Source: SubscriptionGroupAttributes.
const (
	AttributeLiteParent         = "lite.bind.topic"
	AttributeLiteModel          = "lite.sub.model"
	AttributeLiteWildcard       = "lite.sub.wildcard"
	AttributeLiteQuota          = "lite.sub.client.quota"
	AttributeLiteEvents         = "lite.sub.client.max.event.cnt" // sizes a list that this broker does not have, so it has no effect
	AttributeResetOnTakeover    = "lite.sub.reset.offset.exclusive"
	AttributeResetOnUnsubscribe = "lite.sub.reset.offset.unsubscribe"
)

// The values of AttributeLiteModel.
const (
	LiteShared    = "Shared"
	LiteExclusive = "Exclusive"
)

const (
	// LiteQuotaDefault is how many lite topics a client may subscribe to unless its consumer group says otherwise.
	LiteQuotaDefault = 2000
	// LiteQuotaMax is the highest quota. A full sync of so many names fits into one request.
	LiteQuotaMax = 50_000
)

// LiteGroup is what the attributes of a consumer group say about lite topics.
type LiteGroup struct {
	Parent             string // the topic whose lite topics the group reads; empty if it is no lite group
	Exclusive          bool   // a lite topic has one subscriber, the latest
	Wildcard           bool   // every client receives all lite topics without subscribing
	Quota              int    // the most lite topics for each client; 1 to LiteQuotaMax
	ResetOnTakeover    bool   // a client that takes a lite topic from another starts at its first message
	ResetOnUnsubscribe bool   // unsubscribing moves the group's offset to the first message
}

// LiteGroupOf decodes the stored attributes of a consumer group.
func LiteGroupOf(attributes map[string]string) LiteGroup {
	c := LiteGroup{
		Parent:             attributes[AttributeLiteParent],
		Quota:              LiteQuotaDefault,
		ResetOnTakeover:    attributes[AttributeResetOnTakeover] == "true",
		ResetOnUnsubscribe: attributes[AttributeResetOnUnsubscribe] == "true",
	}
	wildcard, named := attributes[AttributeLiteWildcard]
	c.Wildcard = named && !strings.EqualFold(wildcard, "false") // RocketMQ takes every value for true, and its users write several
	c.Exclusive = attributes[AttributeLiteModel] == LiteExclusive && !c.Wildcard
	if quota, ok := parseQuota(attributes[AttributeLiteQuota]); ok {
		c.Quota = quota
	}
	return c
}

// parseQuota takes -1, RocketMQ's lowest value, for the default.
func parseQuota(text string) (quota int, ok bool) {
	quota, err := strconv.Atoi(text)
	if quota == -1 {
		return LiteQuotaDefault, true
	}
	return quota, err == nil && quota >= 1 && quota <= LiteQuotaMax
}

func isIllegalInTopic(c rune) bool {
	return !isAlphanumeric(c) && !strings.ContainsRune("%|_-", c)
}

// isAlphanumeric reports whether c is an ASCII letter or digit.
func isAlphanumeric(c rune) bool {
	isLetter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
	return isLetter || ('0' <= c && c <= '9')
}

// CheckLiteGroup returns an error if the attributes of a consumer group contradict each other.
func CheckLiteGroup(attributes map[string]string) error {
	if attributes[AttributeLiteParent] != "" && attributes[AttributeStart] != "" {
		return fmt.Errorf("%s and %s exclude each other: a lite consumer says where it starts in each lite topic", AttributeLiteParent, AttributeStart)
	}
	if LiteGroupOf(attributes).Wildcard && attributes[AttributeLiteModel] == LiteExclusive {
		return fmt.Errorf("%s and %s=%s exclude each other: the clients of a wildcard group share all lite topics",
			AttributeLiteWildcard, AttributeLiteModel, LiteExclusive)
	}
	return nil
}
