package lightadmin

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
)

var errExpiration = errors.New("use whole minutes from 1m to 30d, such as 90m or 12h, or never")

// ParseExpiration parses the expiration of lite topics as a user writes it. It returns 0 for "never".
func ParseExpiration(text string) (time.Duration, error) {
	if text == "never" {
		return 0, nil
	}
	d, err := topicattr.ParseRetention(text)
	if err == nil {
		_, err = topicattr.ParseExpiration(strconv.Itoa(int(d / time.Minute)))
	}
	if err != nil || d%time.Minute != 0 {
		return 0, errExpiration
	}
	return d, nil
}

// The modes of a lite group: how its clients divide the lite topics.
const (
	ModeShared    = "shared"
	ModeExclusive = "exclusive"
	ModeWildcard  = "wildcard"
)

// Modes lists the modes, beginning with the default.
var Modes = []string{ModeShared, ModeExclusive, ModeWildcard}

// BindingOf returns the parent topic and the mode of a consumer group with these attributes. Both are empty if it is no
// lite group.
func BindingOf(attributes map[string]string) (parent, mode string) {
	switch c := topicattr.LiteGroupOf(attributes); {
	case c.Parent == "":
		return "", ""
	case c.Wildcard:
		return c.Parent, ModeWildcard
	case c.Exclusive:
		return c.Parent, ModeExclusive
	default:
		return c.Parent, ModeShared
	}
}

// Binding changes which lite topics a consumer group reads. A nil field keeps its value.
type Binding struct {
	Parent *string // "" makes it an ordinary consumer group
	Mode   *string
}

// Check returns an error unless the fields are valid for a consumer group with these attributes.
func (b Binding) Check(attributes map[string]string) error {
	parent, _ := BindingOf(attributes)
	if b.Parent != nil {
		parent = *b.Parent
	}
	switch {
	case topicattr.CheckLiteGroupAttribute(topicattr.AttributeLiteParent, parent) != nil:
		return errors.New("the parent topic has an invalid name")
	case b.Mode != nil && !slices.Contains(Modes, *b.Mode):
		return errors.New("the mode must be shared, exclusive or wildcard")
	case b.Mode != nil && parent == "":
		return errors.New("only a consumer group that is bound to a parent topic has a mode")
	}
	return nil
}

// Attributes returns the attributes that b sets. Brokers remove an attribute that is set to its default.
func (b Binding) Attributes() map[string]string {
	attributes := map[string]string{}
	if b.Parent != nil {
		if attributes[topicattr.AttributeLiteParent] = *b.Parent; *b.Parent == "" {
			b.Mode = new(ModeShared)
		}
	}
	if b.Mode != nil {
		attributes[topicattr.AttributeLiteModel], attributes[topicattr.AttributeLiteWildcard] = topicattr.LiteShared, strconv.FormatBool(*b.Mode == ModeWildcard)
		if *b.Mode == ModeExclusive {
			attributes[topicattr.AttributeLiteModel] = topicattr.LiteExclusive
		}
	}
	return attributes
}
