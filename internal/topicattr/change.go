package topicattr

import (
	"strconv"
	"strings"
	"time"
)

// More attributes that a Change sets.
const (
	AttributeDedupWindow = "dedup.window"
	AttributeAliases     = "follower.aliases"
)

// Change is an update of a topic's attributes. A field that is nil or empty leaves its attribute as it is.
type Change struct {
	Type            string
	Compacted       *bool
	DedupWindow     *time.Duration // negative for that of the broker group
	Retention       *time.Duration // 0 for that of the broker group
	LiteExpiration  *time.Duration // 0 for never
	FollowerAliases *bool
}

// String returns the change as requests carry it: "+key=value,-key".
func (c Change) String() string {
	var parts []string
	put := func(name, value string, set bool) {
		if set {
			parts = append(parts, "+"+name+"="+value)
		} else {
			parts = append(parts, "-"+name)
		}
	}
	if c.Type != "" {
		put(AttributeType, c.Type, true)
	}
	if c.Compacted != nil {
		put(AttributeCleanup, CleanupCompaction, *c.Compacted)
	}
	if d := c.DedupWindow; d != nil {
		put(AttributeDedupWindow, d.String(), *d >= 0)
	}
	if d := c.Retention; d != nil {
		if put(AttributeRetention, FormatRetention(*d), *d > 0); *d <= 0 {
			put(reserveTime, "", false)
		}
	}
	if d := c.LiteExpiration; d != nil {
		put(AttributeExpiration, strconv.Itoa(int(*d/time.Minute)), *d > 0)
	}
	if c.FollowerAliases != nil {
		put(AttributeAliases, "off", !*c.FollowerAliases)
	}
	return strings.Join(parts, ",")
}

// DefaultField returns the extField in the response to GET_TOPIC_CONFIG that has the broker group's default of an
// attribute.
func DefaultField(attribute string) string { return "default." + attribute }
