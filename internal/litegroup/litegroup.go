package litegroup

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The attributes of a lite group. Source: SubscriptionGroupAttributes.
const (
	AttributeParent             = "lite.bind.topic"
	AttributeModel              = "lite.sub.model"
	AttributeWildcard           = "lite.sub.wildcard"
	AttributeQuota              = "lite.sub.client.quota"
	AttributeEvents             = "lite.sub.client.max.event.cnt" // sizes a list that this broker does not have, so it has no effect
	AttributeResetOnTakeover    = "lite.sub.reset.offset.exclusive"
	AttributeResetOnUnsubscribe = "lite.sub.reset.offset.unsubscribe"
)

// The values of AttributeModel.
const (
	Shared    = "Shared"
	Exclusive = "Exclusive"
)

const (
	// QuotaDefault is how many lite topics a client may subscribe to unless its consumer group says otherwise.
	QuotaDefault = 2000
	// QuotaMax is the highest quota. A full sync of so many names fits into one request.
	QuotaMax = 50_000
)

// Config is what the attributes of a consumer group say about lite topics.
type Config struct {
	Parent             string // the topic whose lite topics the group reads; empty if it is no lite group
	Exclusive          bool   // a lite topic has one subscriber, the latest
	Wildcard           bool   // every client receives all lite topics without subscribing
	Quota              int    // of lite topics for each client; 1 to QuotaMax
	ResetOnTakeover    bool   // a client that takes a lite topic from another starts at its first message
	ResetOnUnsubscribe bool   // unsubscribing moves the group's offset to the first message
}

// Of decodes the stored attributes of a consumer group.
func Of(attributes map[string]string) Config {
	c := Config{
		Parent: attributes[AttributeParent], Quota: QuotaDefault,
		ResetOnTakeover: attributes[AttributeResetOnTakeover] == "true", ResetOnUnsubscribe: attributes[AttributeResetOnUnsubscribe] == "true",
	}
	wildcard, named := attributes[AttributeWildcard]
	c.Wildcard = named && !strings.EqualFold(wildcard, "false") // RocketMQ takes every value for true, and its users write several
	c.Exclusive = attributes[AttributeModel] == Exclusive && !c.Wildcard
	if quota, ok := parseQuota(attributes[AttributeQuota]); ok {
		c.Quota = quota
	}
	return c
}

// parseQuota takes -1, RocketMQ's lowest value, for the default.
func parseQuota(text string) (quota int, ok bool) {
	quota, err := strconv.Atoi(text)
	if quota == -1 {
		return QuotaDefault, true
	}
	return quota, err == nil && quota >= 1 && quota <= QuotaMax
}

// Check returns an error that says which values an attribute may have, unless value is one of them.
func Check(name, value string) error {
	switch name {
	case AttributeParent:
		if strings.ContainsFunc(value, isIllegalInTopic) {
			return errors.New("it must be the name of a topic")
		}
	case AttributeModel:
		if value != Shared && value != Exclusive {
			return fmt.Errorf("allowed are %s and %s", Shared, Exclusive)
		}
	case AttributeQuota:
		if _, ok := parseQuota(value); !ok {
			return fmt.Errorf("allowed are 1 to %d, and -1 for the default", QuotaMax)
		}
	case AttributeEvents:
		if n, err := strconv.ParseInt(value, 10, 64); err != nil || n < 10 {
			return errors.New("it must be a number of at least 10")
		}
	case AttributeResetOnTakeover, AttributeResetOnUnsubscribe:
		if value != "true" && value != "false" {
			return errors.New("allowed are true and false")
		}
	}
	return nil
}

func isIllegalInTopic(c rune) bool {
	return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.ContainsRune("%|_-", c))
}

// CheckTogether returns an error if the attributes of a consumer group contradict each other.
func CheckTogether(attributes map[string]string) error {
	if Of(attributes).Wildcard && attributes[AttributeModel] == Exclusive {
		return fmt.Errorf("%s and %s=%s exclude each other: the clients of a wildcard group share all lite topics", AttributeWildcard, AttributeModel, Exclusive)
	}
	return nil
}
