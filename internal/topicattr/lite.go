package topicattr

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// AttributeExpiration is the number of minutes without a message after which a lite topic is removed. -1 and 0 mean
	// never.
	AttributeExpiration = "lite.topic.expiration"
	// AttributeExpireUnread, if "true", lets a lite topic expire although a bound consumer group has not consumed its
	// messages, as RocketMQ does.
	AttributeExpireUnread = "lite.topic.expire.unread"

	// LiteNameBytesMax bounds the name of a lite topic.
	LiteNameBytesMax = 64
	// LiteQueuePrefix begins the name of every light queue that is a lite topic.
	LiteQueuePrefix = "%LMQ%$"

	expirationMinutesMax = 30 * 24 * 60
)

// LiteConfig is what the attributes of a topic say about its lite topics.
type LiteConfig struct {
	Expiration   time.Duration // 0 means never
	ExpireUnread bool
}

// LiteConfigOf decodes the stored attributes of a topic.
func LiteConfigOf(attributes map[string]string) LiteConfig {
	expiration, _ := ParseExpiration(attributes[AttributeExpiration])
	return LiteConfig{Expiration: expiration, ExpireUnread: attributes[AttributeExpireUnread] == "true"}
}

var errExpiration = fmt.Errorf("allowed are 1 to %d minutes, and -1 for never", expirationMinutesMax)

// ParseExpiration parses a value of AttributeExpiration. It returns 0 for never.
func ParseExpiration(text string) (time.Duration, error) {
	minutes, err := strconv.Atoi(text)
	if err != nil || minutes < -1 || minutes > expirationMinutesMax {
		return 0, errExpiration
	}
	return time.Duration(max(minutes, 0)) * time.Minute, nil
}

var errName = fmt.Errorf("the name of a lite topic has 1 to %d of the characters A-Z, a-z, 0-9, _ and -", LiteNameBytesMax)

// CheckLiteName returns an error that states the rule for names unless name is a legal name of a lite topic.
func CheckLiteName(name string) error {
	illegal := func(c rune) bool { return !isAlphanumeric(c) && c != '_' && c != '-' }
	if name == "" || len(name) > LiteNameBytesMax || strings.ContainsFunc(name, illegal) {
		return errName
	}
	return nil
}

// LiteQueue returns the name of a lite topic's light queue. With an empty name it returns the prefix that all lite
// topics of the parent share.
func LiteQueue(parent, name string) string { return LiteQueuePrefix + parent + "$" + name }

// SplitLiteQueue returns the parent topic and the lite topic that a light queue stands for. ok is false for any other
// name.
func SplitLiteQueue(queue string) (parent, name string, ok bool) {
	if rest, ok := strings.CutPrefix(queue, LiteQueuePrefix); ok {
		return strings.Cut(rest, "$")
	}
	return "", "", false
}
